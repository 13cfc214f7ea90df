using System.Collections.Immutable;
using RaftActors.TestKit.Invariants;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

/// <summary>What was on a member's disk at one moment, see <see cref="LocalCluster.CopyDisk"/>.</summary>
public sealed class DiskCopy
{
    internal DiskCopy(
        NodeId member,
        Dictionary<string, (ImmutableArray<LocalJournalStore.StoredEvent> Events, long Highest)> events,
        Dictionary<string, SortedDictionary<long, LocalSnapshotStore.StoredSnapshot>> snapshots,
        JournalImage image,
        FolderImage state)
    {
        Member = member;
        Events = events;
        Snapshots = snapshots;
        Image = image;
        State = state;
    }

    /// <summary>Whose disk it is.</summary>
    public NodeId Member { get; }

    internal Dictionary<string, (ImmutableArray<LocalJournalStore.StoredEvent> Events, long Highest)> Events { get; }

    internal Dictionary<string, SortedDictionary<long, LocalSnapshotStore.StoredSnapshot>> Snapshots { get; }

    /// <summary>The same as the invariants see it.</summary>
    internal JournalImage Image { get; }

    /// <summary>Empty for a state in memory.</summary>
    internal FolderImage State { get; }
}
