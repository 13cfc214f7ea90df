using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// The recoveries on this node that have loaded their snapshot, or found none, and have not begun their replay. Akka tells only the
/// snapshot store which snapshots an actor accepts, and the journal needs that to judge a deletion in between. Thread-safe.
/// </summary>
/// <param name="concurrentRecoveries">Akka's limit.</param>
internal sealed class OpenRecoveries(int concurrentRecoveries)
{
    // No replay follows a load if the actor stops, or has another journal.
    private const int MaxAbandoned = 10_000;

    private readonly Lock _gate = new();
    private readonly List<(long Loaded, SnapshotRange Newer)> _open = [];

    /// <param name="accepted">What the actor has asked for.</param>
    /// <param name="loaded">The number of its snapshot; 0 for none.</param>
    public void Add(SnapshotRange accepted, long loaded)
    {
        if (loaded >= accepted.MaxSequenceNr)
        {
            return;
        }

        lock (_gate)
        {
            _open.Add((loaded, accepted with { MinSequenceNr = Math.Max(accepted.MinSequenceNr, loaded + 1) }));
            if (_open.Count - MaxAbandoned > concurrentRecoveries)
            {
                _open.RemoveAt(0);
            }
        }
    }

    /// <summary>Removes a recovery, and returns the snapshots that it would have preferred; null if there can be none.</summary>
    public SnapshotRange? Take(string id, long loaded)
    {
        lock (_gate)
        {
            int index = _open.FindLastIndex(open => open.Loaded == loaded && open.Newer.Id == id);
            if (index < 0)
            {
                return null;
            }

            SnapshotRange newer = _open[index].Newer;
            _open.RemoveAt(index);
            return newer;
        }
    }
}
