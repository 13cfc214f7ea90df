using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.Determinism.EventLoop;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>The leader is lost while bad commands are in its log. No operator is needed, and no acknowledged one is dropped.</summary>
[Collection(VirtualTime.Name)]
public sealed class LostLeaderSpec : IAsyncLifetime
{
    private const double Slow = 0.7;

    private readonly VirtualHosts _cluster = new(3, host => host.Services.AddRaftStream<Pay>("till"), a => a.WithRaftStream<Till>("till"))
    {
        Timeouts = HostCluster.ProductDefaults,
    };

    public enum Fault
    {
        Pause,
        Stop,
        Kill,
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(Fault.Pause, 2, 0.3)]
    [InlineData(Fault.Pause, 3, 0.01)]
    [InlineData(Fault.Stop, 12, 0.3)]
    [InlineData(Fault.Stop, 12, 0.01)]
    [InlineData(Fault.Kill, 1, 0.3)]
    public async Task Slow_bad_commands_must_be_skipped(Fault fault, int count, double after)
    {
        int leader = await StartAsync();
        Task bad = Task.WhenAll(Enumerable.Range(1, count).Select(n => TillOf(leader).ProposeAsync(new Pay(n, Slow, Throws: true))));
        await DelayAsync(after);
        Assert.False(bad.IsCompleted);

        await InjectAsync(fault, leader);
        await DelayAsync(10);

        Assert.Equal(200, await TillOf(Next(leader)).ProposeAsync(new Pay(100)));
        await AssertBalanceAsync(200);
    }

    [Fact]
    public async Task Slow_bad_command_must_be_skipped_after_all_nodes_are_killed()
    {
        _ = TillOf(await StartAsync()).ProposeAsync(new Pay(1, Slow, Throws: true));
        await DelayAsync(0.3);

        await Task.WhenAll(_cluster.Founders.Select(node => InjectAsync(Fault.Kill, node)));

        await AssertBalanceAsync(100);
    }

    [Fact]
    public async Task Faults_among_three_percent_of_bad_requests_must_need_no_operator()
    {
        await StartAsync();
        (long balance, int sent) = (100, 0);
        foreach (Fault fault in (Fault[])[Fault.Kill, Fault.Stop, Fault.Pause, Fault.Kill, Fault.Kill, Fault.Kill])
        {
            int leader = await LeaderAsync();
            List<Task<long>> good = [], bad = [];
            for (int i = 1; i <= 66; i++)
            {
                await DelayAsync(0.005);
                bool throws = i % 33 == 0;
                (throws ? bad : good).Add(TillOf(Next(leader)).ProposeAsync(new Pay(throws ? ++sent : 1, Throws: throws)));
            }

            await DelayAsync(0.001 * (2 + (sent / 4)));
            Assert.False(bad[^1].IsCompleted);
            await InjectAsync(fault, leader);

            Assert.Equal(balance += good.Count, (await Task.WhenAll(good)).Max());
            ProposalFailedException failed = await Assert.ThrowsAsync<ProposalFailedException>(() => bad[^1]);
            Assert.True(failed.Answer is ProposalRefused { Code: RefusalCode.CommandFailed }, failed.Message);
            await AssertBalanceAsync(balance);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.3)]
    public async Task Acknowledged_command_that_passes_only_on_the_dead_leader_must_be_kept(double seconds)
    {
        int leader = await StartAsync();
        Assert.Equal(101, await TillOf(leader).ProposeAsync(new Pay(1, seconds, OnlyOn: leader)));

        await InjectAsync(Fault.Kill, leader);
        await DelayAsync(15);

        foreach (int node in _cluster.Running)
        {
            Assert.Contains("it may have been acknowledged", (await TillOf(node).Stream.GetStatusAsync()).HealthReason);
        }

        await _cluster.StartAsync(leader);
        await DelayAsync(15);
        Assert.Equal(101, await TillOf(leader).QueryAsync(new Balance()));
    }

    [Fact]
    public async Task Leader_that_was_cut_off_must_not_acknowledge_what_the_others_have_skipped()
    {
        int leader = await StartAsync();
        Task<long> payment = TillOf(leader).ProposeAsync(new Pay(1, Slow, OnlyOn: leader), TimeSpan.FromMinutes(1));
        await DelayAsync(0.3);

        _cluster.MachineOf(leader).IsPartitioned = true;
        await DelayAsync(4);
        Assert.Equal(200, await TillOf(Next(leader)).ProposeAsync(new Pay(100)));
        Assert.False(payment.IsCompleted);
        _cluster.MachineOf(leader).IsPartitioned = false;

        Assert.IsType<OutcomeUnknown>((await Assert.ThrowsAsync<ProposalFailedException>(() => payment)).Answer);
        await AssertBalanceAsync(200);
    }

    [Fact]
    public async Task Writes_must_take_one_entry_again_soon_after_a_slow_or_bad_command()
    {
        RaftStream<Pay> till = TillOf(await StartAsync());
        await Assert.ThrowsAsync<ProposalFailedException>(() => till.ProposeAsync(new Pay(1, Throws: true)));
        Assert.Equal(2, await EntriesOfAWriteAsync());
        await DelayAsync(2.2);
        Assert.Equal(1, await EntriesOfAWriteAsync());

        await till.ProposeAsync(new Pay(1, Slow));
        await DelayAsync(0.4);
        Assert.Equal(1, await EntriesOfAWriteAsync());

        async Task<long> EntriesOfAWriteAsync()
        {
            LogIndex before = (await till.Stream.GetStatusAsync()).LastEntry.Index;
            await till.ProposeAsync(new Pay(1));
            return (await till.Stream.GetStatusAsync()).LastEntry.Index - before;
        }
    }

    [Fact]
    public async Task Leader_that_stops_during_a_slow_good_command_must_still_answer_it()
    {
        int leader = await StartAsync();
        Task<long> payment = TillOf(leader).ProposeAsync(new Pay(1, Slow));
        await DelayAsync(0.3);

        await InjectAsync(Fault.Stop, leader);

        Assert.Equal(101, await payment);
    }

    private static int Next(int node) => (node % 3) + 1;

    private RaftStream<Pay> TillOf(int node) => _cluster[node].GetRequiredService<RaftStream<Pay>>();

    private async Task<int> LeaderAsync() =>
        (int)(await Elections.LeaderAsync([.. _cluster.Running.Select(node => TillOf(node).Stream)])).NodeId.Value;

    private async Task<int> StartAsync()
    {
        await _cluster.StartAllAsync();
        await TillOf(await LeaderAsync()).ProposeAsync(new Pay(100));
        await DelayAsync(1);
        return await LeaderAsync();
    }

    private async Task InjectAsync(Fault fault, int node)
    {
        Machine machine = _cluster.MachineOf(node);
        if (fault == Fault.Pause)
        {
            machine.IsFrozen = true;
            await DelayAsync(9);
            machine.IsFrozen = false;
            return;
        }

        if (fault == Fault.Kill)
        {
            machine.Kill();
        }

        await _cluster.StopAsync(node);
    }

    private async Task AssertBalanceAsync(long expected)
    {
        await Task.WhenAll(_cluster.Founders.Except(_cluster.Running).ToList().Select(node => _cluster.StartAsync(node)));
        await DelayAsync(10);
        foreach (int node in _cluster.Founders)
        {
            Assert.Equal(expected, await TillOf(node).QueryAsync(new Balance()));
            Assert.Equal(StreamHealth.Healthy, (await TillOf(node).Stream.GetStatusAsync()).Health);
        }
    }

    public sealed record Pay(long Amount, double Seconds = 0, bool Throws = false, int? OnlyOn = null) : ICommand<long>;

    public sealed record Balance : IQuery<long>;

    public sealed class Till(Akka.Actor.ActorSystem system) : IStateMachine<Pay>, IApply<Pay, long>, IAnswer<Balance, long>
    {
        private long _balance;

        public long Apply(Pay command)
        {
            _balance += command.Amount;
            bool isElsewhere = command.OnlyOn is { } node && node != system.Settings.Config.GetInt("raft-actors.node-id");
            if ((isElsewhere ? Slow : command.Seconds) is > 0 and double seconds)
            {
                DelayAsync(seconds).Wait();
            }

            return command.Throws || isElsewhere ? throw new InvalidOperationException("oops") : _balance;
        }

        public long Answer(Balance query) => _balance;
    }
}
