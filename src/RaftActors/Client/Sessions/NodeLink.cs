using System.Runtime.InteropServices;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Compatibility;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>The way of a process's requests to one node, until the connection is lost. Part of the <see cref="ClientLinks"/>.</summary>
internal sealed class NodeLink
{
    // The field is mandatory, but means nothing for a request that has no answer.
    private static readonly TimeSpan AnyTimeout = TimeSpan.FromMilliseconds(1);

    private readonly ActorSelection _gateway;
    private readonly IActorRef _self;
    private readonly Func<RemoteAttempt, long> _open;
    private readonly FramePacker<RemoteAttempt> _frame;
    private readonly List<BatchedRequest> _requests = [];
    private readonly int _room;

    /// <param name="context">That of the links.</param>
    /// <param name="node">The node.</param>
    /// <param name="settings">The limits of fragments.</param>
    /// <param name="open">Gives an attempt the next token.</param>
    public NodeLink(IActorContext context, Address node, RemotingSettings settings, Func<RemoteAttempt, long> open)
    {
        (_self, _open, _room) = (context.Self, open, FramePacker.RoomIn(context.System));
        _gateway = context.ActorSelection($"{node}/user/raft/{RequestBatch.Recipient}");
        _frame = new(_room - RequestBatch.HeaderSize, SendBatch);
        Transfers = new(settings, _room, Transmit);
        MaxFrameBytes = PayloadLimits.FrameOf(context.System);
    }

    /// <summary>See <see cref="BatchedRequest.Link"/>.</summary>
    public required long Id { get; init; }

    public required CapabilityProbe Probe { get; set; }

    public Transfers<RequestBatch> Transfers { get; }

    public int MaxFrameBytes { get; }

    private bool HasExtensions => Probe.Reads == NodeReads.Extensions;

    /// <summary>For a node that reads batches. A small request leaves at the next <see cref="Flush"/>.</summary>
    public void Add(RemoteAttempt attempt, TimeSpan now)
    {
        BatchedRequest request = ForWire(attempt);
        if (Transfers.AreWaiting && now - Transfers.ProgressAt >= Sessions.Transfers.LostAfter)
        {
            Transfers.Reset();
        }

        if (request.Data.Length <= _room || !HasExtensions)
        {
            _frame.Add(attempt, RequestBatch.SizeOf(request));
            return;
        }

        Flush();
        long token = _open(attempt);
        attempt.Transfers = Transfers;

        // Callers rely on the order of pipelined commands of ordinary size. Only those that no frame could carry let others pass.
        Transfers.Send(token, request.Data, keepsOrder: request.Data.Length <= MaxFrameBytes, Wrap, now);

        RequestBatch Wrap(byte[] body) => RequestBatch.Of(token, [request with { Data = body, IsFragment = true }]);
    }

    public void Flush() => _frame.Flush();

    public void Cancel(long token) => Notify(BatchedKind.Cancel, token);

    public void Acknowledge() => Notify(BatchedKind.FragmentReceived, Id);

    private void Notify(BatchedKind kind, long token)
    {
        // A new probe may be under way, but only a node with the extensions sends fragments.
        if (HasExtensions || kind == BatchedKind.FragmentReceived)
        {
            Transmit(RequestBatch.Of(token, [new(kind, default, AnyTimeout, default) { Link = Id }]));
        }
    }

    private BatchedRequest ForWire(RemoteAttempt attempt) =>
        HasExtensions ? attempt.Request with { Link = Id } : attempt.Request with { RunTimeout = TimeSpan.Zero };

    private void SendBatch(List<RemoteAttempt> attempts)
    {
        foreach (RemoteAttempt attempt in attempts)
        {
            _open(attempt);
            _requests.Add(ForWire(attempt));
        }

        if (!Transfers.Send(RequestBatch.Of(attempts[0].Token!.Value, CollectionsMarshal.AsSpan(_requests))))
        {
            attempts.ForEach(attempt => attempt.Transfers = Transfers);
        }

        _requests.Clear();
    }

    private void Transmit(RequestBatch batch) => _gateway.Tell(batch, _self);
}
