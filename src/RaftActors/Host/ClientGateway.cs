using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Host;

/// <summary>
/// The actor <c>/user/raft/clients</c>, which passes the requests in a remote client's <see cref="RequestBatch"/> to the members on this
/// node. Answers that are ready together return in one frame for each client process. It keeps nothing about a client but its open queries
/// and fragments.
/// </summary>
[LogCategory("RaftActors.Sessions")]
internal sealed class ClientGateway : UntypedActor, IWithTimers
{
    /// <summary>The reason for refusing a request whose stream has no member on this node.</summary>
    private const string NotHere = "the stream does not run on the node that was asked";

    /// <summary>
    /// The reason for refusing a request or a large answer while fragment transfers use up their memory; see <see cref="FreeBytes"/>.
    /// </summary>
    private const string Busy = "the node has too many bytes on their way to and from clients (max-unfinished-messages)";

    /// <summary>The timer key and message that make this actor drop the fragment transfers which have stopped making progress.</summary>
    private static readonly object Sweep = new();

    private readonly RaftStreams _streams;
    private readonly NodeEnvironment _environment;

    /// <summary>Limits how often a malformed batch is logged.</summary>
    private readonly RateLimitedLog _badFrames;

    /// <summary>The answers and notices that members have produced on their threads, and that this actor has yet to send.</summary>
    private readonly Gathered<Reply> _replies;

    /// <summary>
    /// The largest payload that fits into one Akka.Remote frame, and so the largest result for a client that reads no fragments.
    /// </summary>
    private readonly int _maxFrameBytes = PayloadLimits.FrameOf(Context.System);

    /// <summary>
    /// The most bytes that answers may share in one batch. A larger payload travels in fragments of this size, if the client reads those.
    /// </summary>
    private readonly int _maxBatchBytes = FramePacker.RoomIn(Context.System);

    /// <summary>Collects the answers for <see cref="_frameRecipient"/>, and sends them as one batch when it is full or flushed.</summary>
    private readonly FramePacker<BatchedAnswer> _frame;

    /// <summary>A reused buffer for the requests of the batch that is being handled. It is empty between messages.</summary>
    private readonly List<BatchedRequest> _requests = [];

    /// <summary>
    /// The open queries by token, the number by which a client identifies a request, so that they can be cancelled. The token alone serves
    /// as the key, because each client process counts from a random number of 62 bits.
    /// </summary>
    private readonly Dictionary<long, BatchedRead> _reads = [];

    /// <summary>
    /// The large payloads that are being sent or received in fragments, for each client actor and the id of its connection (link). An entry
    /// is removed when it has made no progress for a while, or the connection is lost.
    /// </summary>
    private readonly Dictionary<(IActorRef Client, long Link), Transfers<AnswerBatch>> _transfers = [];

    /// <summary>The remote client to which the batch of answers that is being collected in <see cref="_frame"/> will be sent.</summary>
    private IActorRef _frameRecipient = ActorRefs.Nobody;

    private ClientGateway(RaftStreams streams, NodeEnvironment environment)
    {
        _streams = streams;
        _environment = environment;
        _badFrames = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
        _replies = new Gathered<Reply>(Self);
        _frame = new(_maxBatchBytes, answers => _frameRecipient.Tell(AnswerBatch.Of(CollectionsMarshal.AsSpan(answers)), null));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// How many more bytes the fragment transfers of all clients may keep in memory. It can be negative, because the result of an applied
    /// command is never dropped.
    /// </summary>
    private long FreeBytes =>
        ((long)_environment.Settings.Remoting.MaxMessageBytes * _environment.Settings.Remoting.MaxUnfinishedMessages)
        - _transfers.Values.Sum(static transfers => transfers.Bytes);

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new ClientGateway(streams, environment)).WithDispatcher(HoconNames.Consensus);

    /// <summary>Subscribes to lost connections, to cancel the queries and transfers of clients that are gone.</summary>
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));

    /// <summary>
    /// Handles batches of requests and the members' answers. When a client's connection is lost, its queries are cancelled and its
    /// transfers dropped; a timer drops stalled transfers.
    /// </summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RequestBatch batch:
                OnBatch(batch, Sender);
                break;
            case Gathered<Reply> replies:
                replies.Take(SendReplies);
                break;
            case DisassociatedEvent lost:
                foreach (BatchedRead read in _reads.Values.Where(read => read.Client.Path.Address == lost.RemoteAddress))
                {
                    read.Abandon("the connection to the client was lost", RefusalCode.Cancelled);
                }

                ForgetTransfers((client, _) => client.Path.Address == lost.RemoteAddress);
                break;
            case var _ when ReferenceEquals(message, Sweep):
                ForgetTransfers((_, transfers) => _environment.Clock.Now - transfers.ProgressAt >= Transfers.LostAfter);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Decodes a client's batch and handles each request. The batch names only the first request's token (its id); the others count up from
    /// it. A malformed batch is counted and logged, and refused as a whole if its header is readable.
    /// </summary>
    private void OnBatch(RequestBatch batch, IActorRef client)
    {
        if (batch.TryRead(_requests, out long token, out string? error))
        {
            TimeSpan now = _environment.Clock.Now;
            foreach (ref readonly BatchedRequest request in CollectionsMarshal.AsSpan(_requests))
            {
                OnRequest(request, new Caller(_replies, client, token, request.Link), now);
                token++;
            }
        }
        else
        {
            _environment.Traffic.BadFrame();
            if (_badFrames.MayWrite(_environment.Clock.Now, out long suppressed))
            {
                LogLines.BadFrame(Context.GetLogger(), client.Path.Address.ToString(), error, suppressed);
            }

            if (RequestBatch.RefusalOf(batch.Bytes, error) is { } refusal)
            {
                client.Tell(refusal, ActorRefs.NoSender);
            }
        }

        _requests.Clear();
    }

    /// <summary>
    /// Handles one item of a batch: a cancellation, the acknowledgement of a fragment, a fragment, or a request for a member. A client
    /// whose large answers are backed up gets no new request admitted while the memory for transfers is exceeded.
    /// </summary>
    private void OnRequest(in BatchedRequest request, Caller caller, TimeSpan now)
    {
        if (request.Kind == BatchedKind.Cancel)
        {
            FindTransfers(caller)?.Forget(caller.Token);
            if (_reads.TryGetValue(caller.Token, out BatchedRead? open) && open.Client.Equals(caller.Client))
            {
                open.Answer(PendingRead.Cancelled);
            }
        }
        else if (request.Kind == BatchedKind.FragmentReceived)
        {
            FindTransfers(caller)?.OnAcknowledged(now);
        }
        else if (request.IsFragment)
        {
            OnFragment(request, caller, now);
        }
        else if (FindTransfers(caller) is { AreWaiting: true } && FreeBytes < 0)
        {
            // The result of an applied command is never dropped, so a client that does not fetch its results must not get more.
            caller.Answer(Overloaded(request));
        }
        else if (Admit(request, request.Data.Length, caller) is { } link)
        {
            Submit(request, link, caller, now);
        }
    }

    /// <summary>
    /// Acknowledges a fragment of a large request and adds it to the others; the last one completes the request, which is then handled. The
    /// first one is checked, so that a request that is too large or has no member is refused before it takes memory.
    /// </summary>
    private void OnFragment(in BatchedRequest request, Caller caller, TimeSpan now)
    {
        (caller with { Token = caller.Link }).Answer(BatchNotice.FragmentReceived);
        if (Fragments.LengthIfFirst(request.Data.Span) is { } length)
        {
            // If the first fragment is refused, the later ones are dropped like fragments after a gap.
            if (Admit(request, length, caller) is null)
            {
                return;
            }

            if (length > FreeBytes)
            {
                caller.Answer(Overloaded(request));
                return;
            }
        }

        if (GetOrCreateTransfers(caller).TryAdd(request.Data.Span, now, out byte[]? whole, out _) && whole is not null)
        {
            OnRequest(request with { Data = whole, IsFragment = false }, caller, now);
        }
    }

    /// <summary>Creates the retryable answer that the node is too busy, in the form for a query or for a write.</summary>
    private static object Overloaded(in BatchedRequest request) =>
        request.Kind == BatchedKind.Query ? new ReadFailed(Busy, NodeId.None, CanRetry: true) : new Overloaded(Busy);

    /// <summary>
    /// Returns the local member that accepts this request with a payload of <paramref name="length"/> bytes. If there is none, or it
    /// refuses, the caller is answered with the reason, and the result is null.
    /// </summary>
    private StreamLink? Admit(in BatchedRequest request, int length, Caller caller)
    {
        if (!_streams.TryGetStream(request.Stream, out RaftStream? stream))
        {
            bool isQuery = request.Kind == BatchedKind.Query;
            caller.Answer(isQuery
                ? new ReadFailed(NotHere, NodeId.None, CanRetry: true)
                : new ProposalRefused(RefusalCode.StreamNotFound, NotHere));
            return null;
        }

        object? refusal = request.Kind == BatchedKind.Command
            ? ForeignProposal.Refusal(stream.Link, length, Term.Zero, request.Timeout, request.Session)
            : PendingRead.Refusal(length, stream.Link.MaxMessageBytes);
        if (refusal is null)
        {
            return stream.Link;
        }

        caller.Answer(refusal);
        return null;
    }

    /// <summary>
    /// Passes an admitted query, request to open a session, or command to the local member, with its timeouts converted to deadlines on
    /// this node's clock. A client whose link id is 0 cannot read fragments, so its result is limited to one frame.
    /// </summary>
    private void Submit(in BatchedRequest request, StreamLink link, Caller caller, TimeSpan now)
    {
        TimeSpan deadline = now + request.Timeout;
        TimeSpan runDeadline = request.RunTimeout > TimeSpan.Zero ? now + request.RunTimeout : TimeSpan.Zero;
        int maxResultBytes = caller.Link == 0 ? _maxFrameBytes : int.MaxValue;
        if (request.Kind == BatchedKind.Query)
        {
            BatchedRead read = new(request, caller) { Deadline = deadline, RunDeadline = runDeadline, MaxResultBytes = maxResultBytes };
            _reads[caller.Token] = read;
            link.Gate.Submit(read);
        }
        else if (request.Kind == BatchedKind.OpenSession)
        {
            byte[] control = new OpenSession().ToControl(link.Settings).Encode();
            link.Gate.Submit(new BatchedProposal(control, forward: true, caller) { Kind = EntryKind.Session, Deadline = deadline });
        }
        else
        {
            link.Gate.Submit(new BatchedProposal(request.Data, request.Forward, caller)
            {
                Session = request.Session,
                Deadline = deadline,
                RunDeadline = runDeadline,
                ClientSpan = request.Span,
                MaxResultBytes = maxResultBytes,
            });
        }
    }

    /// <summary>
    /// Sends the queued answers and notices, batched by client. An answer that is too large for a batch goes in fragments if its client
    /// reads those. Answered queries are forgotten.
    /// </summary>
    private void SendReplies(List<Reply> replies)
    {
        bool isOneClient = replies.TrueForAll(reply => reply.Client.Equals(replies[0].Client));
        IEnumerable<Reply> byClient = isOneClient
            ? replies
            : replies.GroupBy(static reply => reply.Client).SelectMany(static group => group);
        foreach (Reply reply in byClient)
        {
            if (!reply.Client.Equals(_frameRecipient))
            {
                _frame.Flush();
                _frameRecipient = reply.Client;
            }

            if (reply.Answer is ReadAnswer)
            {
                _reads.Remove(reply.Caller.Token);
            }

            bool isLarge = reply.Caller.Link != 0 && AnswerFragment.PayloadOf(reply.Answer).Length > _maxBatchBytes;
            object? small = isLarge ? SendFragments(reply.Caller, reply.Answer) : reply.Answer;
            if (small is not null)
            {
                BatchedAnswer answer = new(reply.Caller.Token, small);
                _frame.Add(answer, AnswerBatch.SizeOf(answer));
            }
        }

        _frame.Flush();
    }

    /// <summary>
    /// Starts sending a large answer in fragments. Returns what the client must be told at once: a notice if the answer waits behind
    /// others, a retryable failure if there is no memory for a query's answer, and otherwise null.
    /// </summary>
    private object? SendFragments(Caller caller, object answer)
    {
        ReadOnlyMemory<byte> payload = AnswerFragment.PayloadOf(answer);
        if (answer is ReadCompleted && payload.Length > FreeBytes)
        {
            return new ReadFailed(Busy, NodeId.None, CanRetry: true);
        }

        Transfers<AnswerBatch> transfers = GetOrCreateTransfers(caller);
        bool waits = transfers.AreWaiting;
        transfers.Send(caller.Token, payload, keepsOrder: false, Wrap, _environment.Clock.Now);
        return waits ? BatchNotice.AnswerWaits : null;

        AnswerBatch Wrap(byte[] body) => AnswerBatch.Of([new(caller.Link, new AnswerFragment(AnswerFragment.WithPayload(answer, body)))]);
    }

    /// <summary>
    /// Returns the state of the large payloads that travel in fragments between this node and the caller's client; null if there is none.
    /// </summary>
    private Transfers<AnswerBatch>? FindTransfers(Caller caller) =>
        _transfers.Count == 0 ? null : _transfers.GetValueOrDefault((caller.Client, caller.Link));

    /// <summary>
    /// Returns the state of the large payloads that travel in fragments between this node and the caller's client, and creates it if
    /// needed. The first one also starts the timer that drops stalled transfers.
    /// </summary>
    private Transfers<AnswerBatch> GetOrCreateTransfers(Caller caller)
    {
        if (_transfers.Count == 0)
        {
            Timers.StartPeriodicTimer(Sweep, Sweep, Transfers.LostAfter / 2);
        }

        ref Transfers<AnswerBatch>? transfers =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_transfers, (caller.Client, caller.Link), out _);
        transfers ??= new(_environment.Settings.Remoting, _maxBatchBytes, batch => caller.Client.Tell(batch, null));
        return transfers;
    }

    /// <summary>
    /// Drops the fragment transfers for which <paramref name="isLost"/> holds, which frees their memory. The sweep timer stops when none is
    /// left.
    /// </summary>
    private void ForgetTransfers(Func<IActorRef, Transfers<AnswerBatch>, bool> isLost)
    {
        foreach (((IActorRef Client, long) key, Transfers<AnswerBatch> transfers) in _transfers)
        {
            if (isLost(key.Client, transfers))
            {
                _transfers.Remove(key);
            }
        }

        if (_transfers.Count == 0)
        {
            Timers.Cancel(Sweep);
        }
    }

    /// <summary>An answer or a notice that waits to be sent to a caller.</summary>
    private readonly record struct Reply(Caller Caller, object Answer)
    {
        public IActorRef Client => Caller.Client;
    }

    /// <summary>
    /// The return address of one request: the client's actor, the request's token, and the id of the client's link, which is 0 if the
    /// client reads no fragments.
    /// </summary>
    private readonly record struct Caller(Gathered<Reply> Replies, IActorRef Client, long Token, long Link)
    {
        /// <summary>Queues an answer or a notice for this caller, which the gateway sends with its next batch. Thread-safe.</summary>
        public void Answer(object answer) => Replies.Add(new(this, answer));
    }

    /// <summary>A write from a client's batch. Its answer, and notices that it is still running, return through the gateway.</summary>
    private sealed class BatchedProposal(ReadOnlyMemory<byte> data, bool forward, Caller caller)
        : ForeignProposal(data, key: 0, Term.Zero, forward)
    {
        protected override void OnStillRunning() => caller.Answer(BatchNotice.Running);

        protected override void Reply(ProposalAnswer answer) => caller.Answer(answer);
    }

    /// <summary>
    /// A query from a client's batch. Its answer returns through the gateway, and so do notices that it is still running, if the client has
    /// asked for a run timeout.
    /// </summary>
    private sealed class BatchedRead(in BatchedRequest request, Caller caller) : ForeignRead(request.Data, request.Consistency)
    {
        public IActorRef Client => caller.Client;

        /// <summary>
        /// A member that is offline, as after a disk error, says nothing about the query. So the client may retry, as it does with a write:
        /// another member can answer, or this one after its restart.
        /// </summary>
        public override void Abandon(string reason, RefusalCode code)
        {
            if (code == RefusalCode.StreamFailed)
            {
                Answer(new ReadFailed(reason, LastLeader, CanRetry: true));
            }
            else
            {
                base.Abandon(reason, code);
            }
        }

        protected override void OnStillRunning()
        {
            if (RunDeadline > TimeSpan.Zero)
            {
                caller.Answer(BatchNotice.Running);
            }
        }

        protected override void Reply(ReadAnswer answer) => caller.Answer(answer);
    }
}
