using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>Snapshots on their way to peers, and the peers that wait for their turn.</summary>
/// <param name="most">How many may be under way.</param>
/// <param name="bytesPerSecond">What they may send together; 0 for no limit.</param>
/// <param name="electionTimeout">The shortest one.</param>
internal sealed class OutgoingSnapshots(int most, long bytesPerSecond, TimeSpan electionTimeout)
{
    private readonly Dictionary<NodeId, OutgoingSnapshot> _underWay = [];
    private readonly List<Effect.SendSnapshot> _waiting = [];
    private readonly Throttle _throttle = new(bytesPerSecond);

    /// <summary>The end of the oldest that a peer is in the middle of; null when none is.</summary>
    public LogIndex? Oldest => _underWay.Count == 0 ? null : _underWay.Values.Min(static t => t.Snapshot.Last.Index);

    public OutgoingSnapshot? Find(NodeId peer) => _underWay.GetValueOrDefault(peer);

    /// <summary>Starts or restarts the transfer to a peer. Null when it has to wait until <see cref="Next"/> names it.</summary>
    public OutgoingSnapshot? Begin(Effect.SendSnapshot send)
    {
        End(send.Peer);
        if (_underWay.Count >= most)
        {
            _waiting.Add(send);
            return null;
        }

        OutgoingSnapshot transfer = new(send.Snapshot, new BlockWindow(electionTimeout));
        _underWay.Add(send.Peer, transfer);
        return transfer;
    }

    /// <summary>A peer needs no snapshot any more, or cannot get it.</summary>
    public void End(NodeId peer)
    {
        _underWay.Remove(peer, out OutgoingSnapshot? transfer);
        transfer?.Dispose();
        _waiting.RemoveAll(w => w.Peer == peer);
    }

    /// <summary>The one that has waited longest, when there is room to begin it.</summary>
    public Effect.SendSnapshot? Next()
    {
        if (_waiting.Count == 0 || _underWay.Count >= most)
        {
            return null;
        }

        Effect.SendSnapshot next = _waiting[0];
        _waiting.RemoveAt(0);
        return next;
    }

    /// <summary>Ends all of them.</summary>
    /// <returns>The peers that were getting one.</returns>
    public NodeId[] Clear()
    {
        NodeId[] peers = [.. _underWay.Keys];
        Array.ForEach(peers, End);
        _waiting.Clear();
        return peers;
    }

    /// <summary>When the next block may be sent, if so many bytes per second may.</summary>
    public TimeSpan Reserve(TimeSpan now, long bytes) => now + _throttle.Reserve(now, bytes);
}
