using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>
/// The recoveries that have loaded their snapshot, or found none, and have not begun their replay. Akka tells only the snapshot store
/// which snapshots an actor accepts, and the journal needs that to judge a deletion in between. Thread-safe.
/// </summary>
internal static class OpenRecoveries
{
    // An actor has one recovery at a time. The keys are weak, because no replay follows if the actor stops or has another journal.
    private static readonly ConditionalWeakTable<IActorRef, Load> Loads = [];

    /// <summary>Records the result of a load, in place of the actor's previous one.</summary>
    /// <param name="actor">The recovering actor. Actors that share a persistence ID may accept different snapshots.</param>
    /// <param name="accepted">The snapshots that the actor has asked for.</param>
    /// <param name="loaded">The sequence number of the snapshot that it got; 0 for none.</param>
    public static void Add(IActorRef actor, SnapshotRange accepted, long loaded) => Loads.AddOrUpdate(actor, new Load(accepted, loaded));

    /// <summary>Removes a recovery, and returns the snapshots that it would have preferred; null if there can be none.</summary>
    public static SnapshotRange? Take(IActorRef actor, string id, long loaded) =>
        Loads.Remove(actor, out Load? load) && (load.Accepted.Id, load.Loaded) == (id, loaded) && loaded < load.Accepted.MaxSequenceNr
            ? load.Accepted with { MinSequenceNr = Math.Max(load.Accepted.MinSequenceNr, loaded + 1) }
            : null;

    private sealed record Load(SnapshotRange Accepted, long Loaded);
}
