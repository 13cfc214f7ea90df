using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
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
        await StartNodeAsync(readsBatches: true);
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
    public async Task Frames_must_fit_the_smallest_limit_unless_one_command_is_larger()
    {
        await SendTogetherAsync([.. Enumerable.Range(0, 100).Select(i => new string('x', i == 40 ? 127_000 : 3000 + i))]);

        Assert.All(_batches, batch => Assert.True(batch.Bytes <= 31_000 || batch.Requests.Count == 1, $"{batch.Bytes} bytes"));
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
    public async Task Late_answer_must_end_a_query_and_an_earlier_release_get_no_new_form()
    {
        List<BatchedAnswer> withheld = [];
        ReadCompleted late = new(new ObjectCodec((ExtendedActorSystem)_system).EncodeQuery(new Say("late")), new(1));
        _onTheWay = batch => AnswerBatch.Of(batch.TryRead(withheld) && withheld.Count > 1 ? [withheld[0] with { Answer = late }] : []);

        Assert.Equal(new Say("late"), await _clients[0].Ask<Say>(new StreamQuery(new Say("slow")), Poll.Limit));

        Assert.DoesNotContain(_batches.SelectMany(b => b.Requests), r => r.RunTimeout > TimeSpan.Zero || r.Kind == BatchedKind.Cancel);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Earlier_release_must_get_no_fragment_and_the_caller_learn_its_limit(bool readsBatches)
    {
        await RestartNodeAsync(readsBatches);
        await _clients[0].ProposeAsync(new Say("connected"));
        Say large = new(new string('x', 200_000));

        ProposalFailedException refused = await Assert.ThrowsAsync<ProposalFailedException>(() => _clients[0].ProposeAsync(large));
        QueryFailedException failed =
            await Assert.ThrowsAsync<QueryFailedException>(() => _clients[0].Ask<Say>(new StreamQuery(large), Poll.Limit));

        Assert.Equal(RefusalCode.EntryTooLarge, Assert.IsType<ProposalRefused>(refused.Answer).Code);
        Assert.False(failed.Answer.CanRetry);
        Assert.All([refused.Message, failed.Message], why => Assert.Contains("maximum-frame-size", why, StringComparison.Ordinal));
        Assert.DoesNotContain(_batches.SelectMany(b => b.Requests), request => request.IsFragment || request.Link != 0);
    }

    [Fact]
    public async Task Generated_key_that_is_in_use_must_not_count_as_not_applied()
    {
        StreamClientOptions options = new() { Stream = new(1), Members = [_cluster.Address(1)], Timeout = Poll.Limit };
        StreamCaller caller = new(typeof(Say), options, new((ExtendedActorSystem)_system)) { MayUseKeys = () => true };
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
    public async Task Node_that_is_rolled_back_must_get_no_batch_until_it_is_upgraded_again()
    {
        await RestartNodeAsync(readsBatches: false);
        int unreadable = 0;
        ActorSystem node = _cluster.System(1);
        node.EventStream.Subscribe(
            node.ActorOf(a => a.Receive<AllDeadLetters>((letter, _) => unreadable += letter.Message is RequestBatch ? 1 : 0)),
            typeof(AllDeadLetters));

        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(new Say($"{i}"), await _clients[i % 2].ProposeAsync(new Say($"{i}")));
        }

        Assert.Equal(0, Volatile.Read(ref unreadable));
        await RestartNodeAsync(readsBatches: true);
        await UntilBatchesAsync();
    }

    private static ProposalCommitted Granted() => new(
        new(1), new(1), SessionGrant.Encode(new SessionLimits(TimeSpan.FromHours(1), 10, 256, 999), allowsCurrentFormat: true));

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

    private async Task RestartNodeAsync(bool readsBatches)
    {
        TaskCompletionSource lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        IActorRef listener = _system.ActorOf(a => a.Receive<DisassociatedEvent>((_, _) => lost.TrySetResult()));
        _system.EventStream.Subscribe(listener, typeof(DisassociatedEvent));
        await _cluster.StopAsync(1);
        await lost.Task.WaitAsync(Poll.Limit);
        await StartNodeAsync(readsBatches);
    }

    private Task StartNodeAsync(bool readsBatches)
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _cluster.StartSystem(1, RaftSettings.Serializers()).ActorOf(
            raft => raft.OnPreStart = context =>
            {
                foreach (string name in (string[])["stream-1", "stream-2"])
                {
                    context.ActorOf(a => a.ReceiveAny((m, self) => self.Sender.Tell(m is Propose p ? Echoed(p.Data) : Granted())), name);
                }

                if (readsBatches)
                {
                    context.ActorOf(a => a.Receive<RequestBatch>((batch, self) => self.Sender.Tell(Answer(batch))), RequestBatch.Recipient);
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
