using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Remote;
using RaftActors.Configuration;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Client.Sessions;

/// <summary>The frames that the clients of one process send, as a stand-in for a node sees them. It echoes every command.</summary>
[Trait("Tier", "Quick")]
public sealed class ClientLinksSpec : IAsyncLifetime
{
    private readonly InProcessCluster _cluster = new(1);
    private readonly ConcurrentQueue<(int Bytes, List<BatchedRequest> Requests)> _batches = new();
    private readonly ActorSystem _system;
    private readonly IActorRef[] _clients;
    private Func<AnswerBatch, AnswerBatch> _onTheWay = answers => answers;

    public ClientLinksSpec()
    {
        _system = _cluster.StartSystem(_cluster.NewOutsider());
        _clients = [ClientOf(1), ClientOf(2)];

        IActorRef ClientOf(uint stream) => _system.ActorOf(StreamClient.Props<Say>(
            _system, new() { Stream = new StreamId(stream), Members = [_cluster.Address(1)], Timeout = Poll.Limit }));
    }

    public async Task InitializeAsync()
    {
        await StartNodeAsync();
        await UntilBatchesAsync();
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Commands_that_wait_for_one_node_must_share_a_frame_across_streams()
    {
        await SendTogetherAsync([.. Enumerable.Range(0, 100).Select(i => $"{i}")]);

        Assert.Contains(_batches, batch => batch.Requests.Count(r => r.Stream.Value == 1) >= 50 && batch.Requests.Count >= 100);
    }

    [Fact]
    public async Task Frames_must_fit_the_smallest_limit()
    {
        await SendTogetherAsync([.. Enumerable.Range(0, 100).Select(i => new string('x', 3000 + i))]);

        Assert.All(_batches, batch => Assert.True(batch.Bytes <= 31_000, $"{batch.Bytes} bytes"));
        Assert.Contains(_batches, batch => batch.Requests.Count >= 9);
    }

    [Fact]
    public async Task Command_must_be_repeated_under_its_serial_if_its_answer_is_malformed()
    {
        int answers = 0;
        _onTheWay = batch => answers++ == 0 ? new AnswerBatch(batch.Bytes[..^1]) : batch;

        Assert.Equal(new Say("again"), await _clients[0].ProposeAsync(new Say("again")));

        SessionSerial[] serials =
            [.. _batches.SelectMany(b => b.Requests).Where(r => r.Data.Span.IndexOf("again"u8) >= 0).Select(r => r.Session)];
        Assert.True(serials.Length > 1 && serials.Distinct().Count() == 1, string.Join(", ", serials));
    }

    [Fact]
    public async Task Undefined_consistency_must_not_spoil_the_batch_of_others()
    {
        _clients[0].Tell(new StreamQuery(new Say("odd"), (ReadConsistency)7));

        await Poll.UntilAsync(() => _batches.Any(batch => batch.Requests.Exists(request => request.Kind == BatchedKind.Query)));
    }

    [Fact]
    public async Task Late_answer_must_end_a_query()
    {
        List<BatchedAnswer> withheld = [];
        ReadCompleted late = new(new ObjectCodec((ExtendedActorSystem)_system).EncodeQuery(new Say("late")), new(1));
        _onTheWay = batch => AnswerBatch.Of(batch.TryRead(withheld) && withheld.Count > 1 ? [withheld[0] with { Answer = late }] : []);

        Assert.Equal(new Say("late"), await _clients[0].Ask<Say>(new StreamQuery(new Say("slow")), Poll.Limit));
    }

    [Fact]
    public async Task Generated_key_that_is_in_use_must_not_count_as_not_applied()
    {
        StreamClientOptions options = new() { Stream = new(1), Members = [_cluster.Address(1)], Timeout = Poll.Limit };
        StreamCaller caller = new(typeof(Say), options, new((ExtendedActorSystem)_system)) { MayUseKeys = true };
        caller.Start();
        int attempts = 0;
        _onTheWay = batch =>
        {
            List<BatchedAnswer> answers = [];
            Assert.True(batch.TryRead(answers));
            byte[] reply = attempts++ == 0
                ? ObjectCodec.EncodeRefusal(RefusalCode.VersionNotEffective, "this build cannot compare the two commands")
                : caller.Format.EncodeCommand(new Say("first result"));
            return AnswerBatch.Of([.. answers.Select(answer => answer with { Answer = Echoed(reply) })]);
        };

        Assert.Equal(new Say("first result"), await caller.ProposeAsync<Say>(new Say("once"), default));

        CommandEnvelope[] sent = [.. _batches.SelectMany(b => b.Requests).Where(r => CommandEnvelope.IsPresent(r.Data.Span))
            .Select(r => CommandEnvelope.Read(r.Data))];
        Assert.NotNull(Assert.Single(sent.Select(envelope => (envelope.Key, envelope.Time)).Distinct()).Time);
    }

    [Fact]
    public async Task Node_that_does_not_announce_its_gateway_must_get_no_request()
    {
        await RestartNodeAsync(isAnnounced: false);
        _batches.Clear();
        StreamClientOptions options = new() { Stream = new(1), Members = [_cluster.Address(1)], Timeout = TimeSpan.FromMilliseconds(300) };
        IActorRef impatient = _system.ActorOf(StreamClient.Props<Say>(_system, options));

        ProposalFailedException failed = await Assert.ThrowsAsync<ProposalFailedException>(() => impatient.ProposeAsync(new Say("a")));

        Assert.True(failed.IsCertainlyNotApplied);
        Assert.Empty(_batches);
        await RestartNodeAsync(isAnnounced: true);
        await UntilBatchesAsync();
    }

    private static ProposalCommitted Granted() =>
        new(new(1), new(1), SessionGrant.Encode(new SessionLimits(TimeSpan.FromHours(1), 10, 256, 999)));

    private static ProposalCommitted Echoed(ReadOnlyMemory<byte> command) => new(new(2), new(1), command);

    private async Task UntilBatchesAsync()
    {
        _batches.Clear();
        await Poll.UntilAsync(async () =>
        {
            await Task.WhenAll(_clients.Select(client => client.ProposeAsync(new Say("hello"))));
            return !_batches.IsEmpty;
        });
    }

    /// <summary>Submits the commands while the actor that sends them cannot run.</summary>
    private async Task SendTogetherAsync(string[] texts)
    {
        IInternalActorRef links = (IInternalActorRef)await _system.ActorSelection("/system/raft-client-links").ResolveOne(Poll.Limit);
        links.Suspend();
        Task<Say>[] calls = [.. texts.Select((text, i) => _clients[i % 2].ProposeAsync(new Say(text)))];
        links.Resume();
        Assert.Equal(texts, (await Task.WhenAll(calls)).Select(said => said.Text));
    }

    private async Task RestartNodeAsync(bool isAnnounced)
    {
        TaskCompletionSource lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef listener = _system.ActorOf(a => a.Receive<DisassociatedEvent>((_, _) => lost.TrySetResult()));
        _system.EventStream.Subscribe(listener, typeof(DisassociatedEvent));
        await _cluster.StopAsync(1);
        await lost.Task.WaitAsync(Poll.Limit);
        await StartNodeAsync(isAnnounced);

        // Akka.Remote refuses the address for a while after the loss.
        ActorSelection node = _system.ActorSelection($"akka.tcp://{_cluster.Name}@{_cluster.Address(1)}/user/raft");
        await Poll.RetryAsync(() => node.ResolveOne(TimeSpan.FromSeconds(1)), e => e is ActorNotFoundException);
    }

    private Task StartNodeAsync(bool isAnnounced = true)
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _cluster.StartSystem(1, RaftSettings.Serializers()).ActorOf(
            raft => raft.OnPreStart = context =>
            {
                context.ActorOf(a => a.Receive<RequestBatch>((batch, self) => self.Sender.Tell(Answer(batch))), RequestBatch.Recipient);
                if (isAnnounced)
                {
                    context.ActorOf(Props.Empty, RequestBatch.Extensions);
                }

                started.SetResult();
            },
            "raft");
        return started.Task;
    }

    private AnswerBatch Answer(RequestBatch batch)
    {
        List<BatchedRequest> requests = [];
        Assert.True(batch.TryRead(requests, out long first, out _));
        _batches.Enqueue((batch.Bytes.Length, requests));
        return _onTheWay(AnswerBatch.Of(
            [.. requests.Select((r, i) => new BatchedAnswer(first + i, r.Kind == BatchedKind.Command ? Echoed(r.Data) : Granted()))]));
    }

    public sealed record Say(string Text) : ICommand<Say>;
}
