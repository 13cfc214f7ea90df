using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The entrance for clients' requests to one member's actors. It limits how many are open, and ensures that each is answered even if its
/// actor has just stopped. It outlives restarts of the <c>NodeActor</c>. Thread-safe.
/// </summary>
internal sealed class RequestGate(StreamContext context)
{
    /// <summary>
    /// The source of <see cref="Finished"/>, cancelled when the stream stops or has failed for good. It is never disposed: it has no timer,
    /// and callers may hold its token.
    /// </summary>
    private readonly CancellationTokenSource _finished = new();

    /// <summary>
    /// The <c>NodeActor</c> that last announced that it takes clients' requests, with whether it still does; null before the first.
    /// </summary>
    private volatile NodeRun? _nodeRun;

    /// <summary>Why the stream's own actor has stopped; null while it runs.</summary>
    private volatile StreamEnd? _end;

    /// <summary>
    /// True while the member has failed for lack of a resource, such as disk space, and will retry by itself. It is cleared when a
    /// <c>NodeActor</c> opens the gate again. Backs <see cref="AwaitsResources"/>.
    /// </summary>
    private volatile bool _awaitsResources;

    /// <summary>
    /// Why no request can succeed any more, such as "has been stopped on this node"; null until <see cref="Finish"/>. The first reason is
    /// kept.
    /// </summary>
    private string? _whyFinished;

    /// <summary>Backs <see cref="Fault"/>. It is cleared when a <c>NodeActor</c> opens the gate again.</summary>
    private volatile Faults _fault;

    /// <summary>The number of counted requests that have no answer yet, which <c>max-open-requests</c> limits.</summary>
    private int _openRequests;

    /// <summary>The ID, definition and settings of the member that this gate belongs to.</summary>
    public StreamContext Context => context;

    /// <summary>The stream's own actor, which gets the requests that arrive while no <c>NodeActor</c> runs.</summary>
    public IActorRef Stream { get; set; } = ActorRefs.Nobody;

    /// <summary>
    /// The pool of reusable proposals. It is kept here and not in the node, because a client may take its answer after the node has
    /// stopped.
    /// </summary>
    public ProposalPool Proposals { get; } = new();

    /// <summary>Decides whether the continuations of this stream's clients run on a consensus thread or on the thread pool.</summary>
    public ClientThreads Clients { get; } = new();

    /// <summary>Records whether clients' requests succeed or fail, for the member's health. Set before the stream starts.</summary>
    public CallOutcomes? Outcomes { get; set; }

    /// <summary>The number of counted requests that have no answer yet.</summary>
    public int OpenRequests => Volatile.Read(ref _openRequests);

    /// <summary>For each peer, the local actor that exchanges messages with it; null while no <c>NodeActor</c> runs.</summary>
    public FrozenDictionary<NodeId, IActorRef>? Channels => _nodeRun is { Closed: false } run ? run.Channels : null;

    /// <summary>The reason and code for refusing a request when the <c>NodeActor</c> has stopped without giving a reason.</summary>
    public static (string Reason, RefusalCode Code) Closed { get; } = ("the stream's node has stopped", RefusalCode.Stopping);

    /// <summary>
    /// Why the latest <c>NodeActor</c> accepts no more requests; the default <see cref="Closed"/> if it has not closed the gate.
    /// </summary>
    public (string Reason, RefusalCode Code) WhyClosed => _nodeRun is { Closed: true } run ? (run.Reason, run.Code) : Closed;

    /// <summary>
    /// True if the latest <c>NodeActor</c> has closed the gate because the stream failed, and not because it was stopped.
    /// </summary>
    public bool HasFailed => WhyClosed.Code == RefusalCode.StreamFailed;

    /// <summary>True if the member has failed for lack of a resource, such as disk space, and will retry by itself.</summary>
    public bool AwaitsResources => _awaitsResources;

    /// <summary>What the latest failure of the node or its state machine says about the member's disk.</summary>
    public Faults Fault => _fault;

    /// <summary>True if a <c>NodeActor</c> of this member has become ready to take requests, now or earlier.</summary>
    public bool HasRun => _nodeRun is not null;

    /// <summary>
    /// True once the member is being stopped, so that no <c>NodeActor</c> will run again. Its actors may live on for long, because they
    /// stop only when the state machine has returned from its call.
    /// </summary>
    public bool IsStopping { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// True if the member will stop soon. It still serves requests, but reports that it is not ready, avoids leading, and limits
    /// subscriptions.
    /// </summary>
    public bool IsShuttingDown { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Cancelled when no new request can succeed any more: the stream is being stopped, or has failed for good.</summary>
    public CancellationToken Finished => _finished.Token;

    /// <summary>Why <see cref="Finished"/> was cancelled, as the rest of a sentence that begins with "the stream"; null before.</summary>
    public string? WhyFinished => Volatile.Read(ref _whyFinished);

    /// <summary>True once the stream's own actor has stopped, so that no actor answers requests any more.</summary>
    public bool Ended => _end is not null;

    /// <summary>The <c>NodeActor</c> that accepts requests; null while there is none.</summary>
    public IActorRef? Node => _nodeRun is { Closed: false } run ? run.Node : null;

    /// <summary>Sends all further requests straight to this <c>NodeActor</c>, which is ready to serve.</summary>
    public void Open(IActorRef node, FrozenDictionary<NodeId, IActorRef> channels)
    {
        _nodeRun = new NodeRun(node, channels);
        _awaitsResources = false;
        _fault = Faults.None;
    }

    /// <summary>
    /// Records whether a failure of the node or its state machine is a shortage that the member will retry. Called before any request is
    /// refused for that failure, so that the refusal can say whether a retry may help.
    /// </summary>
    public void OnFailure(Exception? cause)
    {
        _awaitsResources = cause is not OutOfMemoryException && StorageTrouble.IsShortage(cause);
        _fault = FaultCodes.Of(cause);
    }

    /// <summary>
    /// Records that this <c>NodeActor</c> accepts no more requests, and why. It calls this before its mailbox is emptied, so every request
    /// is answered, either by the mailbox or by a sender that sees the closed gate. The first reason is kept, because a node that has
    /// failed also stops. Does nothing for an actor that is not the one that opened the gate last.
    /// </summary>
    public void Close(IActorRef node, string reason, RefusalCode code)
    {
        if (_nodeRun is { Closed: false } run && run.Node.Equals(node))
        {
            run.Code = code;
            run.Reason = reason;
            run.Closed = true;
        }
    }

    /// <summary>Records that the stream's own actor stops. From now on, the gate itself refuses requests with this reason.</summary>
    public void End(string reason, RefusalCode code)
    {
        _end = new StreamEnd(reason, code);
        Finish(null);
    }

    /// <summary>
    /// Announces that no request can succeed any more: cancels <see cref="Finished"/>, whose callbacks run on the thread pool, and records
    /// why. The first reason is kept.
    /// </summary>
    /// <param name="failure">The reason of the stream's failure; null for an ordinary stop.</param>
    public void Finish(string? failure)
    {
        string why = failure is null ? "has been stopped on this node" : $"has failed on this node: {failure}";
        Interlocked.CompareExchange(ref _whyFinished, why, null);
        _ = _finished.CancelAsync();
    }

    /// <summary>
    /// Admits a client's request and sends it to the member's actors. It is refused here if it is a query that is too large, if too many
    /// requests are open, or if the actors have stopped.
    /// </summary>
    public void Submit(ClientRequest request)
    {
        if (request is PendingRead read && PendingRead.Refusal(read.Request.Length, context.MaxMessageBytes) is { } refusal)
        {
            read.Answer(refusal);
        }
        else if (TryCount(request))
        {
            SendUncounted(request);
        }
    }

    /// <summary>
    /// Counts a request among the open ones until it is answered. If that would exceed <c>max-open-requests</c>, it answers the request as
    /// overloaded, and returns false.
    /// </summary>
    public bool TryCount(ClientRequest request)
    {
        int open = Interlocked.Increment(ref _openRequests);
        if (open > context.Settings.MaxOpenRequests)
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

    /// <summary>
    /// Sends a request to the stream's own actor, whether a <c>NodeActor</c> runs or not. If that actor has stopped, the request is
    /// answered here.
    /// </summary>
    public void HandToStream(ClientRequest request)
    {
        Stream.Tell(request, ActorRefs.NoSender);
        if (_end is { } end)
        {
            request.Abandon(end.Reason, end.Code);
        }
    }

    /// <summary>
    /// Sends a request to the <c>NodeActor</c>, or to the stream's own actor while there is none, without counting it against the limit. If
    /// the actor has stopped, the request is answered here.
    /// </summary>
    public void SendUncounted(ClientRequest request)
    {
        request.WatchedBy(Outcomes);
        if (_nodeRun is { Closed: false } run)
        {
            run.Node.Tell(request, ActorRefs.NoSender);

            // The node may have ended meanwhile, and emptied its mailbox before the request arrived.
            if (run.Closed)
            {
                request.Abandon(run.Reason, run.Code);
            }

            return;
        }

        HandToStream(request);
    }

    /// <summary>Removes an answered or rejected request from the count of open ones.</summary>
    internal void Leave() => Interlocked.Decrement(ref _openRequests);

    /// <summary>One incarnation of the <c>NodeActor</c>, from when it opens the gate, with the reason for which it has closed it.</summary>
    private sealed class NodeRun(IActorRef node, FrozenDictionary<NodeId, IActorRef> channels)
    {
        /// <summary>The <c>NodeActor</c> of this incarnation.</summary>
        public IActorRef Node { get; } = node;

        /// <summary>For each peer, the local actor that exchanges messages with it while this <c>NodeActor</c> runs.</summary>
        public FrozenDictionary<NodeId, IActorRef> Channels { get; } = channels;

        /// <summary>The text with which requests are refused once this node has closed the gate.</summary>
        public string Reason { get; set; } = RequestGate.Closed.Reason;

        /// <summary>The code with which requests are refused once this node has closed the gate.</summary>
        public RefusalCode Code { get; set; } = RequestGate.Closed.Code;

        /// <summary>
        /// True once this node accepts no more requests. It is set after <see cref="Reason"/> and <see cref="Code"/>, so a thread that sees
        /// it also sees those.
        /// </summary>
        public bool Closed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }

    /// <summary>Why the stream's own actor has stopped. Later requests are refused with this text and code.</summary>
    private sealed record StreamEnd(string Reason, RefusalCode Code);
}
