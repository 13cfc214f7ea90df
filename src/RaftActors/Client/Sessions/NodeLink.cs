using System.Runtime.InteropServices;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Packs a client process's requests for one node into batches and fragments. It belongs to the <see cref="ClientLinks"/> actor, and lasts
/// until the connection is lost.
/// </summary>
internal sealed class NodeLink
{
    /// <summary>
    /// The timeout that is written into a cancellation or an acknowledgement. The field is mandatory, but means nothing for a request that
    /// has no answer.
    /// </summary>
    private static readonly TimeSpan AnyTimeout = TimeSpan.FromMilliseconds(1);

    /// <summary>The actor on the node that takes batches of requests.</summary>
    private readonly ActorSelection _gateway;

    /// <summary>The <see cref="ClientLinks"/> actor. It is the sender of each batch, and so receives the answers.</summary>
    private readonly IActorRef _self;

    /// <summary>
    /// Gives an attempt the next token, the number by which its answer is matched, and records it as in flight. Returns the token.
    /// </summary>
    private readonly Func<RemoteAttempt, long> _assignToken;

    /// <summary>Collects the attempts of the next batch, and calls <see cref="SendBatch"/> when it is full or flushed.</summary>
    private readonly FramePacker<RemoteAttempt> _frame;

    /// <summary>A reused buffer for the requests of the batch that is being encoded.</summary>
    private readonly List<BatchedRequest> _requests = [];

    /// <summary>The most bytes that requests may share in one batch. A larger payload travels in fragments of this size.</summary>
    private readonly int _maxBatchBytes;

    /// <summary>The largest payload that would fit into one Akka.Remote frame.</summary>
    private readonly int _maxFrameBytes;

    /// <summary>Creates the link to one node. Nothing is sent yet.</summary>
    /// <param name="context">The context of the <see cref="ClientLinks"/> actor, which receives the answers.</param>
    /// <param name="node">The address of the node that the requests go to.</param>
    /// <param name="settings">The limits of fragments.</param>
    /// <param name="assignToken">Gives an attempt the next token.</param>
    public NodeLink(IActorContext context, Address node, RemotingSettings settings, Func<RemoteAttempt, long> assignToken)
    {
        _self = context.Self;
        _assignToken = assignToken;
        _maxBatchBytes = FramePacker.RoomIn(context.System);
        _gateway = context.ActorSelection($"{node}/user/raft/{RequestBatch.Recipient}");
        _frame = new(_maxBatchBytes - RequestBatch.HeaderSize, SendBatch);
        Transfers = new(settings, _maxBatchBytes, Transmit);
        _maxFrameBytes = PayloadLimits.FrameOf(context.System);
    }

    /// <summary>
    /// Identifies this link to the node, which keeps its fragment transfers by it. See <see cref="BatchedRequest.Link"/>.
    /// </summary>
    public required long Id { get; init; }

    /// <summary>Finds out whether the node takes batches. Each connection gets a new one, because it may reach another process.</summary>
    public required GatewayProbe Probe { get; set; }

    /// <summary>The large requests and answers that travel in fragments on this link.</summary>
    public Transfers<RequestBatch> Transfers { get; }

    /// <summary>
    /// Adds an attempt. A small request leaves with its batch, at the latest at the next <see cref="Flush"/>.
    /// A large one is sent in fragments, after the requests before it. Fragments that have been stuck for long are given up first.
    /// </summary>
    public void Add(RemoteAttempt attempt, TimeSpan now)
    {
        BatchedRequest request = ForWire(attempt);
        if (Transfers.AreWaiting && now - Transfers.ProgressAt >= Sessions.Transfers.LostAfter)
        {
            Transfers.Reset();
        }

        if (request.Data.Length <= _maxBatchBytes)
        {
            _frame.Add(attempt, RequestBatch.SizeOf(request));
            return;
        }

        Flush();
        long token = _assignToken(attempt);
        attempt.Transfers = Transfers;

        // Callers rely on the order of pipelined commands of ordinary size. Only those that no frame could carry let others pass.
        Transfers.Send(token, request.Data, keepsOrder: request.Data.Length <= _maxFrameBytes, Wrap, now);

        RequestBatch Wrap(byte[] body) => RequestBatch.Of(token, [request with { Data = body, IsFragment = true }]);
    }

    /// <summary>Sends the requests that were added since the last batch, if there are any.</summary>
    public void Flush() => _frame.Flush();

    /// <summary>Tells the node to stop the query or the transfer with this token, if it is known to take batches.</summary>
    public void Cancel(long token)
    {
        if (Probe.IsOpen)
        {
            Notify(BatchedKind.Cancel, token);
        }
    }

    /// <summary>Tells the node that a fragment of an answer has arrived, so that it may send another.</summary>
    public void Acknowledge() => Notify(BatchedKind.FragmentReceived, Id);

    /// <summary>Sends a cancellation or an acknowledgement at once, in a batch of its own.</summary>
    private void Notify(BatchedKind kind, long token) =>
        Transmit(RequestBatch.Of(token, [new(kind, default, AnyTimeout, default) { Link = Id }]));

    /// <summary>Returns the attempt's request with this link's id.</summary>
    private BatchedRequest ForWire(RemoteAttempt attempt) => attempt.Request with { Link = Id };

    /// <summary>
    /// Gives the attempts consecutive tokens and sends them as one batch. If the batch has to wait behind fragments, the attempts follow
    /// the progress of those, so that they do not time out meanwhile.
    /// </summary>
    private void SendBatch(List<RemoteAttempt> attempts)
    {
        foreach (RemoteAttempt attempt in attempts)
        {
            _assignToken(attempt);
            _requests.Add(ForWire(attempt));
        }

        RequestBatch batch = RequestBatch.Of(attempts[0].Token!.Value, CollectionsMarshal.AsSpan(_requests));
        bool hasLeft = Transfers.Send(batch);
        if (!hasLeft)
        {
            attempts.ForEach(attempt => attempt.Transfers = Transfers);
        }

        _requests.Clear();
    }

    /// <summary>Hands a batch to Akka.Remote at once.</summary>
    private void Transmit(RequestBatch batch) => _gateway.Tell(batch, _self);
}
