using System.Collections.Concurrent;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>The quarantines that the adapter enforces, by the peer's address and UID. Thread-safe.</summary>
internal sealed class QuarantineTable
{
    // Beyond it, Akka.Remote enforces further ones itself.
    private const int MaxRemembered = 10_000;

    // Akka.Remote looks for expired markers this seldom, and would refuse the real UID again until then.
    private const int PruneSeconds = 10;

    private readonly ConcurrentDictionary<(Endpoint Peer, long Uid), Quarantine> _all = new();

    public Quarantine? Find(Endpoint peer, long uid) => _all.GetValueOrDefault((peer, uid));

    /// <summary>False if it is known already, or there is no room. Open connections with that process fall under it at once.</summary>
    public bool TryAdd(Endpoint peer, long uid, AssociationTable associations)
    {
        Quarantine added = new(uid);
        if (_all.Count >= MaxRemembered || !_all.TryAdd((peer, uid), added))
        {
            return false;
        }

        foreach (Association open in associations.With(peer).Where(a => a.Uid == uid))
        {
            open.Quarantine = added;
        }

        return true;
    }

    /// <summary>Called every second. Ends a quarantine when Akka.Remote would.</summary>
    /// <param name="duration">The setting <c>prune-quarantine-marker-after</c>.</param>
    /// <param name="associations">Its connections are closed then.</param>
    public void Tick(TimeSpan duration, AssociationTable associations)
    {
        foreach (((Endpoint peer, long uid), Quarantine quarantine) in _all)
        {
            if (quarantine.Tick() - PruneSeconds > duration.TotalSeconds && _all.TryRemove((peer, uid), out _))
            {
                Array.ForEach([.. associations.With(peer).Where(a => a.Quarantine == quarantine)], a => a.Close("its quarantine is over"));
            }
        }
    }
}
