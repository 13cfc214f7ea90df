using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The way of clients' requests to a member's actors. It bounds how many are open, and sees to it that each is answered even if its actor
/// has just ended. Thread-safe.
/// </summary>
internal sealed class RequestGate(StreamContext context)
{
    // Never disposed: it has no timer, and callers may hold its token.
    private readonly CancellationTokenSource _finished = new();
    private volatile NodeRun? _run;
    private volatile StreamEnd? _end;
    private volatile bool _awaitsResources;
    private string? _whyFinished;
    private int _open;

    public StreamContext Context => context;

    /// <summary>The stream's own actor, for what arrives while there is no node.</summary>
    public IActorRef Stream { get; set; } = ActorRefs.Nobody;

    /// <summary>Proposals that are used again. Here and not in the node: a client may take its answer when the node is gone.</summary>
    public ProposalPool Proposals { get; } = new();

    /// <summary>Where its clients go on.</summary>
    public ClientThreads Clients { get; } = new();

    /// <summary>What its callers get. Set before the stream starts.</summary>
    public CallOutcomes? Outcomes { get; set; }

    public int OpenRequests => Volatile.Read(ref _open);

    /// <summary>Where a peer's frames go; null while there is no node.</summary>
    public FrozenDictionary<NodeId, IActorRef>? Channels => _run is { Closed: false } run ? run.Channels : null;

    /// <summary>What is known when a node has ended and has not said why.</summary>
    public static (string Reason, RefusalCode Code) Closed { get; } = ("the stream's node has stopped", RefusalCode.Stopping);

    /// <summary>Why the node that ran last takes nothing more.</summary>
    public (string Reason, RefusalCode Code) WhyClosed => _run is { Closed: true } run ? (run.Reason, run.Code) : Closed;

    /// <summary>The node that ran last has failed for good.</summary>
    public bool HasFailed => WhyClosed.Code == RefusalCode.StreamFailed;

    /// <summary>The member has failed for lack of something, such as disk space, and retries by itself.</summary>
    public bool AwaitsResources => _awaitsResources;

    /// <summary>A node has started, now or earlier.</summary>
    public bool HasRun => _run is not null;

    /// <summary>No node will run again. The actors may stay for long: they end only when the state machine has returned.</summary>
    public bool IsStopping { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The member will stop soon. It still serves requests, but is not ready, avoids leading, and limits subscriptions.</summary>
    public bool IsShuttingDown { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Cancelled when no new request can succeed any more: the stream is being stopped, or has failed for good.</summary>
    public CancellationToken Finished => _finished.Token;

    /// <summary>Why that is; null before. It continues "the stream".</summary>
    public string? WhyFinished => Volatile.Read(ref _whyFinished);

    /// <summary>The stream's actors are gone.</summary>
    public bool Ended => _end is not null;

    /// <summary>The node, while there is one that takes part.</summary>
    public IActorRef? Node => _run is { Closed: false } run ? run.Node : null;

    /// <summary>From now on requests go straight to this node.</summary>
    public void Open(IActorRef node, FrozenDictionary<NodeId, IActorRef> channels) =>
        (_run, _awaitsResources) = (new NodeRun(node, channels), false);

    /// <summary>The node or its state machine has failed. Called before any request is refused for that.</summary>
    public void OnFailure(Exception? cause) => _awaitsResources = cause is not OutOfMemoryException && StorageTrouble.IsShortage(cause);

    /// <summary>
    /// That node takes nothing more. Called by the node when it ends, before its mailbox is emptied: anyone who put a request into it sees
    /// either this or has the request answered by the mailbox. The first reason stands: a node that has failed also stops.
    /// </summary>
    public void Close(IActorRef node, string reason, RefusalCode code)
    {
        if (_run is { Closed: false } run && run.Node.Equals(node))
        {
            run.Code = code;
            run.Reason = reason;
            run.Closed = true;
        }
    }

    /// <summary>The stream's own actor ends: nobody will answer any more.</summary>
    public void End(string reason, RefusalCode code)
    {
        _end = new StreamEnd(reason, code);
        Finish(null);
    }

    /// <summary>Cancels <see cref="Finished"/>, whose callbacks run on the thread pool. The first reason stands.</summary>
    /// <param name="failure">Null for a stop.</param>
    public void Finish(string? failure)
    {
        string why = failure is null ? "has been stopped on this node" : $"has failed on this node: {failure}";
        Interlocked.CompareExchange(ref _whyFinished, why, null);
        _ = _finished.CancelAsync();
    }

    /// <summary>Hands a request to the actors, or answers it here when there is nobody to hand it to.</summary>
    public void Submit(ClientRequest request)
    {
        if (request is PendingRead read && PendingRead.Refusal(read.Request.Length, context.MaxMessageBytes) is { } refusal)
        {
            read.Answer(refusal);
        }
        else if (TryCount(request))
        {
            Hand(request);
        }
    }

    /// <summary>False when too much is open; then the request is answered.</summary>
    public bool TryCount(ClientRequest request)
    {
        if (Interlocked.Increment(ref _open) > context.Settings.MaxOpenRequests)
        {
            Leave();
            if (request is PendingProposal and not PeerProposal)
            {
                RaftMeter.Failed(context, "overloaded");
            }

            request.WatchedBy(Outcomes);
            request.Overload($"more than {context.Settings.MaxOpenRequests} requests are open (max-open-requests)");
            return false;
        }

        CallbackWatch.OnRequest(context, request);
        request.CountedBy(this);
        return true;
    }

    /// <summary>Hands a request to the stream's own actor, whether there is a node or not.</summary>
    public void HandToStream(ClientRequest request)
    {
        Stream.Tell(request, ActorRefs.NoSender);
        if (_end is { } end)
        {
            request.Abandon(end.Reason, end.Code);
        }
    }

    /// <summary>The same for requests that are not counted.</summary>
    public void Hand(ClientRequest request)
    {
        request.WatchedBy(Outcomes);
        if (_run is { Closed: false } run)
        {
            run.Node.Tell(request, ActorRefs.NoSender);
            if (run.Closed)
            {
                request.Abandon(run.Reason, run.Code);
            }

            return;
        }

        HandToStream(request);
    }

    internal void Leave() => Interlocked.Decrement(ref _open);

    private sealed class NodeRun(IActorRef node, FrozenDictionary<NodeId, IActorRef> channels)
    {
        public IActorRef Node { get; } = node;

        public FrozenDictionary<NodeId, IActorRef> Channels { get; } = channels;

        public string Reason { get; set; } = RequestGate.Closed.Reason;

        public RefusalCode Code { get; set; } = RequestGate.Closed.Code;

        public bool Closed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }

    private sealed record StreamEnd(string Reason, RefusalCode Code);
}
