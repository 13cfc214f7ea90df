using Akka.Actor;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// The recoveries on this node that have loaded their snapshot, or found none, and have not begun their replay. Akka tells only the
/// snapshot store which snapshots an actor accepts, and the journal needs that to judge a deletion in between. Thread-safe.
/// </summary>
/// <param name="concurrentRecoveries">Akka's limit.</param>
internal sealed class OpenRecoveries(int concurrentRecoveries) : IExtension
{
    // No replay follows a load if the actor stops, or has another journal.
    private const int MaxAbandoned = 10_000;

    private readonly Lock _gate = new();
    private readonly List<(IActorRef Actor, long Loaded, SnapshotRange Newer)> _open = [];

    public static OpenRecoveries Of(ActorSystem system) => system.WithExtension<OpenRecoveries, Provider>();

    /// <param name="actor">Who recovers. Actors that share a persistence ID may accept different snapshots.</param>
    /// <param name="accepted">What the actor has asked for.</param>
    /// <param name="loaded">The number of its snapshot; 0 for none.</param>
    public void Add(IActorRef actor, SnapshotRange accepted, long loaded)
    {
        if (loaded >= accepted.MaxSequenceNr)
        {
            return;
        }

        lock (_gate)
        {
            _open.Add((actor, loaded, accepted with { MinSequenceNr = Math.Max(accepted.MinSequenceNr, loaded + 1) }));
            if (_open.Count - MaxAbandoned > concurrentRecoveries)
            {
                _open.RemoveAt(0);
            }
        }
    }

    /// <summary>Removes a recovery, and returns the snapshots that it would have preferred; null if there can be none.</summary>
    public SnapshotRange? Take(IActorRef actor, string id, long loaded)
    {
        lock (_gate)
        {
            int index = _open.FindLastIndex(open => open.Loaded == loaded && open.Newer.Id == id && open.Actor.Equals(actor));
            if (index < 0)
            {
                return null;
            }

            SnapshotRange newer = _open[index].Newer;
            _open.RemoveAt(index);
            return newer;
        }
    }

    private sealed class Provider : ExtensionIdProvider<OpenRecoveries>
    {
        public override OpenRecoveries CreateExtension(ExtendedActorSystem system) =>
            new(system.Settings.Config.GetInt("akka.persistence.max-concurrent-recoveries"));
    }
}
