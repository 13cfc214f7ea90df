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
/// <c>/user/raft/clients</c>: hands the requests in a <see cref="RequestBatch"/> to the members on this node, and returns the answers that
/// are ready together in one frame for each client process. It keeps nothing about a client but its open queries and fragments.
/// </summary>
[LogCategory("RaftActors.Sessions")]
internal sealed class ClientGateway : UntypedActor, IWithTimers
{
    private const string NotHere = "the stream does not run on the node that was asked";
    private const string Busy = "the node has too many bytes on their way to and from clients (max-unfinished-messages)";

    private static readonly object Sweep = new();

    private readonly RaftStreams _streams;
    private readonly NodeEnvironment _environment;
    private readonly RateLimitedLog _badFrames;
    private readonly Gathered<Reply> _replies;
    private readonly int _maxFrameBytes = PayloadLimits.FrameOf(Context.System);
    private readonly int _room = FramePacker.RoomIn(Context.System);
    private readonly FramePacker<BatchedAnswer> _frame;
    private readonly List<BatchedRequest> _requests = [];

    // By token alone, which each client process counts from a random number of 62 bits.
    private readonly Dictionary<long, BatchedRead> _reads = [];
    private readonly Dictionary<(IActorRef Client, long Link), Transfers<AnswerBatch>> _transfers = [];
    private IActorRef _client = ActorRefs.Nobody;

    private ClientGateway(RaftStreams streams, NodeEnvironment environment)
    {
        (_streams, _environment) = (streams, environment);
        _badFrames = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
        _replies = new Gathered<Reply>(Self);
        _frame = new(_room, answers => _client.Tell(AnswerBatch.Of(CollectionsMarshal.AsSpan(answers)), null));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private long FreeBytes =>
        ((long)_environment.Settings.Remoting.MaxMessageBytes * _environment.Settings.Remoting.MaxUnfinishedMessages)
        - _transfers.Values.Sum(static transfers => transfers.Bytes);

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new ClientGateway(streams, environment)).WithDispatcher(HoconNames.Consensus);

    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RequestBatch batch:
                Take(batch, Sender);
                break;
            case Gathered<Reply> replies:
                replies.Take(Send);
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

    private void Take(RequestBatch batch, IActorRef client)
    {
        if (batch.TryRead(_requests, out long token, out string? error))
        {
            TimeSpan now = _environment.Clock.Now;
            foreach (ref readonly BatchedRequest request in CollectionsMarshal.AsSpan(_requests))
            {
                Take(request, new Caller(_replies, client, token++, request.Link), now);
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

    private void Take(in BatchedRequest request, Caller caller, TimeSpan now)
    {
        if (request.Kind == BatchedKind.Cancel)
        {
            KnownTransfers(caller)?.Forget(caller.Token);
            if (_reads.TryGetValue(caller.Token, out BatchedRead? open) && open.Client.Equals(caller.Client))
            {
                open.Answer(PendingRead.Cancelled);
            }
        }
        else if (request.Kind == BatchedKind.FragmentReceived)
        {
            KnownTransfers(caller)?.OnAcknowledged(now);
        }
        else if (request.IsFragment)
        {
            TakeFragment(request, caller, now);
        }
        else if (KnownTransfers(caller) is { AreWaiting: true } && FreeBytes < 0)
        {
            // The result of an applied command is never dropped, so a client that does not fetch its results must not get more.
            caller.Answer(Overloaded(request));
        }
        else if (Admit(request, request.Data.Length, caller) is { } link)
        {
            Submit(request, link, caller, now);
        }
    }

    private void TakeFragment(in BatchedRequest request, Caller caller, TimeSpan now)
    {
        (caller with { Token = caller.Link }).Answer(BatchNotice.FragmentReceived);
        if (Fragments.LengthIfFirst(request.Data.Span) is { } length)
        {
            // The rest of a refused request is then dropped like what follows a gap.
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

        if (TransfersOf(caller).TryAdd(request.Data.Span, now, out byte[]? whole, out _) && whole is not null)
        {
            Take(request with { Data = whole, IsFragment = false }, caller, now);
        }
    }

    private static object Overloaded(in BatchedRequest request) =>
        request.Kind == BatchedKind.Query ? new ReadFailed(Busy, NodeId.None, CanRetry: true) : new Overloaded(Busy);

    /// <summary>The member that takes a request of this length. Otherwise null, and the caller is told why.</summary>
    private StreamLink? Admit(in BatchedRequest request, int length, Caller caller)
    {
        bool isQuery = request.Kind == BatchedKind.Query;
        object? refusal = !_streams.TryGetStream(request.Stream, out RaftStream? stream)
            ? isQuery ? new ReadFailed(NotHere, NodeId.None, true) : new ProposalRefused(RefusalCode.StreamNotFound, NotHere)
            : request.Kind != BatchedKind.Command ? PendingRead.Refusal(length, stream.Link.MaxMessageBytes)
            : ForeignProposal.Refusal(stream.Link, length, Term.Zero, request.Timeout, request.Session);
        if (refusal is null)
        {
            return stream!.Link;
        }

        caller.Answer(refusal);
        return null;
    }

    private void Submit(in BatchedRequest request, StreamLink link, Caller caller, TimeSpan now)
    {
        TimeSpan deadline = now + request.Timeout;
        TimeSpan runDeadline = request.RunTimeout > TimeSpan.Zero ? now + request.RunTimeout : TimeSpan.Zero;
        int maxResultBytes = caller.Link == 0 ? _maxFrameBytes : int.MaxValue;
        if (request.Kind == BatchedKind.Query)
        {
            link.Gate.Submit(_reads[caller.Token] = new BatchedRead(request, caller)
            {
                Deadline = deadline,
                RunDeadline = runDeadline,
                MaxResultBytes = maxResultBytes,
            });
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

    private void Send(List<Reply> replies)
    {
        bool isOneClient = replies.TrueForAll(reply => reply.Client.Equals(replies[0].Client));
        foreach (Reply reply in isOneClient ? replies : replies.GroupBy(static reply => reply.Client).SelectMany(static group => group))
        {
            if (!reply.Client.Equals(_client))
            {
                _frame.Flush();
                _client = reply.Client;
            }

            if (reply.Answer is ReadAnswer)
            {
                _reads.Remove(reply.Caller.Token);
            }

            bool isLarge = reply.Caller.Link != 0 && AnswerFragment.PayloadOf(reply.Answer).Length > _room;
            if ((isLarge ? SendFragments(reply.Caller, reply.Answer) : reply.Answer) is { } small)
            {
                BatchedAnswer answer = new(reply.Caller.Token, small);
                _frame.Add(answer, AnswerBatch.SizeOf(answer));
            }
        }

        _frame.Flush();
    }

    /// <summary>Returns what the client is told at once, if anything.</summary>
    private object? SendFragments(Caller caller, object answer)
    {
        ReadOnlyMemory<byte> payload = AnswerFragment.PayloadOf(answer);
        if (answer is ReadCompleted && payload.Length > FreeBytes)
        {
            return new ReadFailed(Busy, NodeId.None, CanRetry: true);
        }

        Transfers<AnswerBatch> transfers = TransfersOf(caller);
        bool waits = transfers.AreWaiting;
        transfers.Send(caller.Token, payload, keepsOrder: false, Wrap, _environment.Clock.Now);
        return waits ? BatchNotice.AnswerWaits : null;

        AnswerBatch Wrap(byte[] body) => AnswerBatch.Of([new(caller.Link, new AnswerFragment(AnswerFragment.WithPayload(answer, body)))]);
    }

    private Transfers<AnswerBatch>? KnownTransfers(Caller caller) =>
        _transfers.Count == 0 ? null : _transfers.GetValueOrDefault((caller.Client, caller.Link));

    private Transfers<AnswerBatch> TransfersOf(Caller caller)
    {
        if (_transfers.Count == 0)
        {
            Timers.StartPeriodicTimer(Sweep, Sweep, Transfers.LostAfter / 2);
        }

        return CollectionsMarshal.GetValueRefOrAddDefault(_transfers, (caller.Client, caller.Link), out _)
            ??= new(_environment.Settings.Remoting, _room, batch => caller.Client.Tell(batch, null));
    }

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

    private readonly record struct Reply(Caller Caller, object Answer)
    {
        public IActorRef Client => Caller.Client;
    }

    private readonly record struct Caller(Gathered<Reply> Replies, IActorRef Client, long Token, long Link)
    {
        public void Answer(object answer) => Replies.Add(new(this, answer));
    }

    private sealed class BatchedProposal(ReadOnlyMemory<byte> data, bool forward, Caller caller)
        : ForeignProposal(data, key: 0, Term.Zero, forward)
    {
        protected override void OnStillRunning() => caller.Answer(BatchNotice.Running);

        protected override void Reply(ProposalAnswer answer) => caller.Answer(answer);
    }

    private sealed class BatchedRead(in BatchedRequest request, Caller caller) : ForeignRead(request.Data, request.Consistency)
    {
        public IActorRef Client => caller.Client;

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
