using Akka.Actor;
using Akka.Actor.Dsl;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Values;
using RaftActors.Tests.Api.Streams;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Sessions;

/// <summary>Commands by way of an actor, from a node that holds no member of the stream.</summary>
[Trait("Tier", "Quick")]
public sealed class StreamClientSpec : IAsyncLifetime
{
    private readonly StreamId _stream = TestConfig.NewStream();
    private readonly InProcessCluster _cluster = new(3);
    private readonly ActorSystem _elsewhere;

    public StreamClientSpec() => _elsewhere = _cluster.StartSystem(_cluster.NewOutsider());

    public async Task InitializeAsync()
    {
        foreach (int node in _cluster.Founders)
        {
            ActorSystem system = _cluster.StartSystem(node);
            await _cluster.StartStreamAsync(node, _stream, TypedStreams.StateMachineOf(system, () => new Accounts()));
        }

        await _cluster.ElectAsync();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Sender_must_get_results_refusals_and_answers()
    {
        IActorRef bank = Client();
        Assert.Equal(5, await bank.Ask<long>(new Deposit("anna", 5)));
        Assert.Equal(3, await bank.Ask<long>(new Transfer("anna", "ben", 2)));
        Assert.Equal(2, await bank.Ask<long>(new StreamQuery(new BalanceOf("ben"))));

        CommandRejectedException e = await Assert.ThrowsAsync<CommandRejectedException>(
            () => bank.Ask<long>(new Transfer("anna", "ben", 9)));
        Assert.Equal("anna has only 3", e.Message);
    }

    [Fact]
    public async Task Direct_call_must_say_what_was_not_sent()
    {
        IActorRef bank = Client();
        ProposalCanceledException cancelled = await Assert.ThrowsAsync<ProposalCanceledException>(
            () => bank.ProposeAsync(new Pay("anna", 1), new CancellationToken(canceled: true)));
        Assert.True(cancelled.IsCertainlyNotProposed);
        await Assert.ThrowsAsync<ArgumentException>(() => bank.ProposeAsync(new Stray()));

        await bank.GracefulStop(Poll.Limit);

        ProposalFailedException late = await Assert.ThrowsAsync<ProposalFailedException>(() => bank.ProposeAsync(new Pay("anna", 1)));
        Assert.True(late.IsCertainlyNotApplied);
    }

    [Fact]
    public async Task First_direct_call_to_a_client_that_has_stopped_must_be_refused()
    {
        IActorRef bank = Client();
        await bank.GracefulStop(Poll.Limit);

        ProposalFailedException late = await Assert.ThrowsAsync<ProposalFailedException>(() => bank.ProposeAsync(new Pay("anna", 1)));

        Assert.True(late.IsCertainlyNotApplied);
    }

    [Fact]
    public async Task Direct_call_must_follow_a_supervisor_to_its_next_client()
    {
        IActorRef client = Client();
        IActorRef supervisor = _elsewhere.ActorOf(a => a.ReceiveAny((message, _) => Volatile.Read(ref client).Forward(message)));
        await Assert.ThrowsAsync<ArgumentException>(() => supervisor.ProposeAsync(new Stray()));

        Volatile.Write(ref client, Client());

        Assert.Equal(client, (await KnownClient.OfAsync(supervisor, default)).Caller.Actor);
    }

    [Fact]
    public async Task Command_with_a_key_must_be_applied_once_through_different_clients()
    {
        IActorRef one = Client(), other = Client();
        Assert.Equal(5, await one.Ask<long>(new IdempotentCommand("k", new Deposit("anna", 5))));
        Assert.Equal(5, await other.Ask<long>(new IdempotentCommand("k", new Deposit("anna", 5))));

        ProposalFailedException e = await Assert.ThrowsAsync<ProposalFailedException>(
            () => other.Ask<long>(new IdempotentCommand("k", new Deposit("anna", 6))));
        Assert.Equal(RefusalCode.IdempotencyKeyReused, Assert.IsType<ProposalRefused>(e.Answer).Code);
        await Assert.ThrowsAsync<ArgumentException>(() => one.Ask<long>(new IdempotentCommand(string.Empty, new Deposit("anna", 5))));
        Assert.Equal(5, await one.Ask<long>(new StreamQuery(new BalanceOf("anna"))));
    }

    [Fact]
    public async Task Each_command_must_be_applied_once_when_the_leader_goes_away()
    {
        IActorRef bank = Client();
        await bank.Ask<long>(new Deposit("carl", 1));

        // More than a session remembers, so some wait here while there is no leader.
        Task<long>[] deposits = [.. Enumerable.Range(0, 2000).Select(_ => bank.Ask<long>(new Deposit("carl", 1)))];
        await Task.WhenAny(deposits);
        RaftStream stream = RaftStreams.Get(_cluster.System(1)).GetStream(_stream);
        await _cluster.StopAsync((int)(await stream.UntilAsync(s => !s.Leader.IsNone)).Leader.Value);

        Assert.Equal(Enumerable.Range(2, 2000).Select(i => (long)i), (await Task.WhenAll(deposits)).Order());
    }

    [Fact]
    public async Task Sender_must_be_told_at_once_when_too_much_is_open_and_in_time_when_nobody_answers()
    {
        string nobody = _cluster.Address(_cluster.NewOutsider());
        IActorRef full = Client(options => options with { Members = [nobody], MaxOpen = 2 });
        Task<long>[] open = Open(full);
        ProposalFailedException busy = await Assert.ThrowsAsync<ProposalFailedException>(() => full.Ask<long>(new Deposit("dora", 1)));
        Assert.IsType<Overloaded>(busy.Answer);
        Assert.DoesNotContain(open, o => o.IsCompleted);

        open = Open(Client(options => options with { Members = [nobody], Timeout = TimeSpan.FromMilliseconds(300) }));
        ProposalFailedException late = await Assert.ThrowsAsync<ProposalFailedException>(() => open[0]);
        Assert.True(late.IsCertainlyNotApplied, late.Message);
        await Assert.ThrowsAsync<QueryFailedException>(() => open[1]);

        static Task<long>[] Open(IActorRef bank) =>
            [bank.Ask<long>(new Deposit("dora", 1)), bank.Ask<long>(new StreamQuery(new BalanceOf("dora")))];
    }

    [Fact]
    public async Task Command_that_cannot_be_written_must_fail_alone()
    {
        IActorRef bank = Client();
        Task<long> deposit = bank.Ask<long>(new Deposit("emil", 1));
        await Assert.ThrowsAsync<RaftSerializationException>(() => bank.Ask<long>(new Unwritable(new Random())));
        Assert.Equal(1, await deposit);
    }

    [Fact]
    public async Task Result_larger_than_a_frame_must_reach_a_client_but_no_plain_message()
    {
        StreamId id = TestConfig.NewStream();
        ActorSystem node = _cluster.System(1);
        await RaftStreams.Get(node).StartStreamAsync(new StreamDefinition
        {
            Id = id,
            NodeId = new NodeId(1),
            Members = [_cluster.Voter(1)],
            StateMachine = TypedStreams.StateMachineOf(node, () => new Repeater()),
        });
        IActorRef client = _elsewhere.ActorOf(StreamClient.Props<int>(
            _elsewhere, new() { Stream = id, Members = [_cluster.Address(1)], Timeout = Poll.Limit }));

        Assert.Equal(200_000, (await client.Ask<string>(200_000)).Length);

        byte[] command = new ObjectCodec((ExtendedActorSystem)node).EncodeCommand(200_000, Shape.Of(typeof(int)));
        ActorSelection member = _elsewhere.ActorSelection($"{((ExtendedActorSystem)node).Provider.DefaultAddress}/user/raft/stream-{id}");
        ProposalRefused refused = await member.Ask<ProposalRefused>(new Propose(command), Poll.Limit);
        Assert.Equal(RefusalCode.SessionResultForgotten, refused.Code);
        Assert.Matches("was applied.*maximum-frame-size", refused.Reason);
    }

    private IActorRef Client(Func<StreamClientOptions, StreamClientOptions>? change = null)
    {
        StreamClientOptions options = new()
        {
            Stream = _stream,
            Members = [.. _cluster.Founders.Select(_cluster.Address)],
            Timeout = Poll.Limit,
        };
        return _elsewhere.ActorOf(StreamClient.Props<IAccountCommand>(_elsewhere, change?.Invoke(options) ?? options));
    }

    private sealed class Repeater : IStateMachine<int, string>
    {
        public string Apply(int command) => new('x', command);
    }

    private sealed record Pay(string To, long Amount) : IAccountCommand, ICommand<long>;

    private sealed record Stray : ICommand<long>;

    private sealed record Unwritable(object Amount) : IAccountCommand;
}
