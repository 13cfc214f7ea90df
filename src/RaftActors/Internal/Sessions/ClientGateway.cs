using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Remoting;

namespace RaftActors.Internal.Sessions;

/// <summary>
/// <c>/user/raft/clients</c>: hands the requests in a <see cref="RequestBatch"/> to the members on this node, and returns the answers that
/// are ready together in one frame for each client process. It keeps nothing about a client but its open queries.
/// </summary>
internal sealed class ClientGateway : UntypedActor
{
    private const string NotHere = "the stream does not run on the node that was asked";

    private readonly RaftStreams _streams;
    private readonly NodeEnvironment _environment;
    private readonly RateLimitedLog _badFrames;
    private readonly Gathered<Reply> _replies;
    private readonly int _maxResultBytes = RemotePayload.LimitOf(Context.System);
    private readonly FramePacker<BatchedAnswer> _frame;
    private readonly List<BatchedRequest> _requests = [];

    // By token alone, which each client process counts from a random number of 62 bits.
    private readonly Dictionary<long, BatchedRead> _reads = [];
    private IActorRef _client = ActorRefs.Nobody;

    private ClientGateway(RaftStreams streams, NodeEnvironment environment)
    {
        (_streams, _environment) = (streams, environment);
        _badFrames = new RateLimitedLog(environment.Settings.Remoting.LogInterval);
        _replies = new Gathered<Reply>(Self);
        _frame = new(FramePacker.RoomIn(Context.System), answers => _client.Tell(AnswerBatch.Of(CollectionsMarshal.AsSpan(answers)), null));
    }

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new ClientGateway(streams, environment)).WithDispatcher(NodeEnvironment.Consensus);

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
                Take(request, new Caller(_replies, client, token++), now);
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
            if (_reads.TryGetValue(caller.Token, out BatchedRead? open) && open.Client.Equals(caller.Client))
            {
                open.Answer(PendingRead.Cancelled);
            }

            return;
        }

        TimeSpan deadline = now + request.Timeout;
        bool isQuery = request.Kind == BatchedKind.Query;
        if (!_streams.TryGetStream(request.Stream, out RaftStream? stream))
        {
            caller.Answer(isQuery ? new ReadFailed(NotHere, NodeId.None, true) : new ProposalRefused(RefusalCode.StreamNotFound, NotHere));
            return;
        }

        StreamLink link = stream.Link;
        if (isQuery)
        {
            link.Gate.Submit(_reads[caller.Token] = new BatchedRead(request, caller)
            {
                Deadline = deadline,
                RunDeadline = request.RunTimeout > TimeSpan.Zero ? now + request.RunTimeout : TimeSpan.Zero,
                MaxResultBytes = _maxResultBytes,
            });
        }
        else if (request.Kind == BatchedKind.OpenSession)
        {
            byte[] control = new OpenSession().ToControl(link.Settings).Encode();
            link.Gate.Submit(new BatchedProposal(control, forward: true, caller) { Kind = EntryKind.Session, Deadline = deadline });
        }
        else if (ForeignProposal.Refusal(link, request.Data.Length, Term.Zero, request.Timeout, request.Session) is { } refusal)
        {
            caller.Answer(refusal);
        }
        else
        {
            link.Gate.Submit(new BatchedProposal(request.Data, request.Forward, caller)
            {
                Session = request.Session,
                Deadline = deadline,
                ClientSpan = request.Span,
                MaxResultBytes = _maxResultBytes,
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

            if (reply.Answer.Answer is ReadAnswer)
            {
                _reads.Remove(reply.Answer.Token);
            }

            _frame.Add(reply.Answer, AnswerBatch.SizeOf(reply.Answer));
        }

        _frame.Flush();
    }

    private readonly record struct Reply(IActorRef Client, BatchedAnswer Answer);

    private readonly record struct Caller(Gathered<Reply> Replies, IActorRef Client, long Token)
    {
        public void Answer(object answer) => Replies.Add(new(Client, new(Token, answer)));
    }

    private sealed class BatchedProposal(ReadOnlyMemory<byte> data, bool forward, Caller caller)
        : ForeignProposal(data, key: 0, Term.Zero, forward)
    {
        protected override void Reply(ProposalAnswer answer) => caller.Answer(answer);
    }

    private sealed class BatchedRead(in BatchedRequest request, Caller caller) : ForeignRead(request.Data, request.Consistency)
    {
        public IActorRef Client => caller.Client;

        protected override void OnStillRunning()
        {
            if (RunDeadline > TimeSpan.Zero)
            {
                caller.Answer(QueryRunning.Instance);
            }
        }

        protected override void Reply(ReadAnswer answer) => caller.Answer(answer);
    }
}
