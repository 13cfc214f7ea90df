using Akka.Persistence;
using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>What the journal must have of one persistence ID. It is exact, because it is given up when an outcome is unknown.</summary>
/// <param name="id">The persistence ID.</param>
/// <param name="history">The <see cref="Cluster.History"/> in which it was begun.</param>
internal sealed class Dossier(string id, int history)
{
    public string Id => id;

    public int History => history;

    /// <summary>No other ID has these, and one begins with the other.</summary>
    public string[] Tags { get; } = [$"{id} t", $"{id} tag"];

    /// <summary>All that were stored, in their order, also the deleted ones.</summary>
    public List<Event> Events { get; } = [];

    /// <summary>The number in each snapshot, and its time, by its sequence number.</summary>
    public SortedDictionary<long, (long Number, DateTime Time)> Snapshots { get; } = [];

    public long DeletedTo { get; set; }

    /// <summary>How many incarnations have written. Each is named by its number.</summary>
    public int Writers { get; set; } = 1;

    /// <summary>The last sequence number that the latest incarnation has used, also for a rejected event.</summary>
    public long Spent { get; set; }

    public long Highest => Events is [.., var last] ? last.SequenceNr : 0;

    public IEnumerable<Event> Present => Events.Where(e => e.SequenceNr > DeletedTo);

    /// <summary>The sequence numbers of the snapshots that match, in ascending order. All four bounds are inclusive.</summary>
    public long[] SnapshotsWithin(SnapshotSelectionCriteria criteria) =>
    [
        .. Snapshots.Where(s => s.Key >= criteria.MinSequenceNr && s.Key <= criteria.MaxSequenceNr)
            .Where(s => s.Value.Time >= (criteria.MinTimestamp ?? DateTime.MinValue) && s.Value.Time <= criteria.MaxTimeStamp)
            .Select(s => s.Key),
    ];

    internal sealed record Event(long SequenceNr, Account.Deposit Deposit, string[] Tags)
    {
        /// <summary>Null until a query has delivered it.</summary>
        public long? Offset { get; set; }
    }
}
