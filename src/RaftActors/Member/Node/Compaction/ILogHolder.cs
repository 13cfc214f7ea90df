using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>Something that needs a part of the log although a snapshot covers it.</summary>
internal interface ILogHolder
{
    /// <summary>What a member that gets a snapshot instead of that part needs with it; null if nothing can ever be held.</summary>
    SnapshotExtension? Extension { get; }

    /// <summary>The snapshot at the log's base has to stay, because it may have come with an extension.</summary>
    bool NeedsBaseSnapshot { get; }

    /// <summary>A snapshot is being taken, so <see cref="Compact"/> will follow.</summary>
    void Prepare();

    /// <summary>Gives the core a new snapshot, and says which part of the log has to stay.</summary>
    void Compact(RaftInput.SnapshotTaken taken);

    /// <summary>The journal has recorded that compaction.</summary>
    void OnCompacted(LogIndex logBase);

    /// <summary>Why an operator may not drop the log before this index; null if there is no objection.</summary>
    LogNotTruncated? ObjectTo(LogIndex firstKept);
}
