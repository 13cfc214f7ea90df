using Akka.Actor;

namespace RaftActors.Coordination.Joining;

/// <summary>Times the answers that this node is not in the one cluster. A single one may only mean that gossip is late.</summary>
internal sealed class Objections
{
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(2.5);

    // A stray cluster can have the lock, and then both object. The cluster without the quorum ends first.
    private static readonly TimeSpan FinalWithQuorum = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FinalWithLock = TimeSpan.FromSeconds(8);

    private Address? _objector;
    private TimeSpan _firstAt;
    private TimeSpan _lastAt;

    /// <summary>Null if nobody objects any more.</summary>
    public Address? Latest(TimeSpan now) => now - _lastAt <= MaxGap ? _objector : null;

    /// <returns>Whether the objections have lasted long enough to be final.</returns>
    public bool Add(Address objector, bool hasQuorum, TimeSpan now)
    {
        (_firstAt, _lastAt, _objector) = (Latest(now) is null ? now : _firstAt, now, objector);
        return now - _firstAt >= (hasQuorum ? FinalWithQuorum : FinalWithLock);
    }
}
