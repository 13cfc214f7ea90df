using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>Commands, results, queries and snapshots as objects.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedStreamSpec : IAsyncLifetime
{
    private readonly StreamId _stream = TestConfig.NewStream();
    private ActorSystem _system = null!;
    private RaftStream<IAccountCommand, long> _bank = null!;

    public Task InitializeAsync() => StartAsync();

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Command_must_be_answered_with_its_result()
    {
        Assert.Equal(5, await _bank.ProposeAsync(new Deposit("anna", 5)));
        Assert.Equal(3, await _bank.ProposeAsync(new Transfer("anna", "ben", 2)));
        Assert.Equal(2, await _bank.QueryAsync<long>(new BalanceOf("ben")));
    }

    [Fact]
    public async Task Refused_command_must_change_nothing_and_give_its_reason_to_the_proposer()
    {
        await _bank.ProposeAsync(new Deposit("anna", 5));
        CommandRejectedException e = await Assert.ThrowsAsync<CommandRejectedException>(() => _bank.ProposeAsync(new Transfer("anna", "ben", 6)));
        Assert.Equal("anna has only 5", e.Message);
        Assert.Equal(5, await _bank.QueryAsync<long>(new BalanceOf("anna")));
    }

    [Fact]
    public async Task Session_must_give_the_first_result_again_to_a_command_that_is_repeated()
    {
        await using RaftSession<IAccountCommand, long> session = await _bank.OpenSessionAsync();
        Assert.Equal(7, await session.ProposeAsync(new Deposit("carl", 7)));
        Assert.Equal(14, await session.ProposeAsync(new Deposit("carl", 7)));
        await Assert.ThrowsAsync<CommandRejectedException>(() => session.ProposeAsync(new Transfer("carl", "anna", 100)));
    }

    [Fact]
    public async Task Snapshot_of_one_object_must_bring_the_state_back_after_a_restart()
    {
        await _bank.ProposeAsync(new Deposit("dora", 11));
        Assert.IsType<SnapshotCompleted>(await _bank.Stream.TakeSnapshotAsync());
        await _bank.ProposeAsync(new Deposit("dora", 1));
        await RaftStreams.Get(_system).StopStreamAsync(_stream);

        await StartStreamAsync();

        Assert.Equal(12, await _bank.QueryAsync<long>(new BalanceOf("dora")));
        Assert.True((await _bank.Stream.GetStatusAsync()).SnapshotIndex > LogIndex.Zero);
    }

    [Fact]
    public async Task Proposal_that_nobody_can_take_must_say_that_it_is_certainly_not_applied()
    {
        await RaftStreams.Get(_system).StopStreamAsync(_stream);
        ProposalFailedException e = await Assert.ThrowsAsync<ProposalFailedException>(() => _bank.ProposeAsync(new Deposit("anna", 1)));
        Assert.True(e.IsCertainlyNotApplied, e.Message);
    }

    [Fact]
    public async Task Cancellation_at_any_moment_must_tell_the_truth_and_reach_no_other_command()
    {
        long[] unaccounted = await Task.WhenAll(Enumerable.Range(0, 8).Select(client => Task.Run(async () =>
        {
            (long least, long most) = (0, 0);
            for (int i = 0; i < 200; i++)
            {
                using CancellationTokenSource source = new();
                if (i % 4 == 0)
                {
                    await source.CancelAsync();
                }

                Task<long> deposit = _bank.ProposeAsync(new Deposit($"client {client}", 1), cancellationToken: source.Token);
                if (i % 4 is 1 or 2)
                {
                    Thread.SpinWait(i % 4 == 1 ? 0 : i * 20);
                    await source.CancelAsync();
                }

                try
                {
                    long balance = await deposit;
                    Assert.InRange(balance, least + 1, most + 1);
                    (least, most) = (balance, balance);
                }
                catch (ProposalCanceledException e) when (i % 4 != 3 && (e.IsCertainlyNotProposed || i % 4 != 0))
                {
                    Assert.True(deposit.IsCanceled);
                    most += e.IsCertainlyNotProposed ? 0 : 1;
                }
            }

            return most - await _bank.QueryAsync<long>(new BalanceOf($"client {client}"));
        })));

        Assert.All(unaccounted, difference => Assert.Equal(0, difference));
        await Poll.UntilAsync(() => _bank.Stream.Link.Gate.OpenRequests == 0);
    }

    [Fact]
    public async Task Typed_state_machine_must_be_startable_from_a_configuration()
    {
        using ActorSystem configured = ActorSystem.Create("configured", ConfigurationFactory.ParseString(
            $$"""
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:1" }
              streams = [ { id = 7, state-machine = "{{typeof(Accounts).AssemblyQualifiedName}}" } ]
            }
            """).WithFallback("akka.persistence.journal.plugin = akka.persistence.journal.inmem").WithFallback(TestConfig.Fast));
        RaftStreams streams = RaftStreams.Get(configured);

        // The extension starts it by itself; until its journal is read nothing is accepted.
        await Poll.UntilAsync(() => streams.Streams.Contains(new StreamId(7)));
        RaftStream stream = streams.GetStream(new StreamId(7));
        await Poll.UntilAsync(() => stream.GetStatusAsync(), s => s.IsReady);

        Assert.Equal(4, await stream.Typed<IAccountCommand, long>(configured).ProposeAsync(new Deposit("emil", 4)));
        await configured.Terminate();
    }

    private async Task StartAsync()
    {
        _system = ActorSystem.Create("typed", TestConfig.Fast);
        await StartStreamAsync();
    }

    private async Task StartStreamAsync()
    {
        NodeId self = new(1);
        RaftStream stream = await RaftStreams.Get(_system).StartStreamAsync(new StreamDefinition
        {
            Id = _stream,
            NodeId = self,
            Members = [new Member(self, MemberKind.Voter, "127.0.0.1:1")],
            StateMachine = TypedStreams.StateMachineOf(_system, () => new Accounts()),
        });
        _bank = stream.Typed<IAccountCommand, long>(_system);
    }
}
