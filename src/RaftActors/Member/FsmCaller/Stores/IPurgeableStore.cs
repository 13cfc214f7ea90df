namespace RaftActors.Internal.Members.FsmCaller.Stores;

/// <summary>An <see cref="IStateStore"/> that can remove the remains of deleted data from its files, one purge at a time.</summary>
internal interface IPurgeableStore
{
    /// <summary>The state machine has acknowledged deletions whose rows its timers are still removing.</summary>
    bool IsDeleting { get; }

    /// <summary>Between batches: one step in removing deleted rows from indexes that only mark them. True if more are needed.</summary>
    bool MergeIndexes(bool isFirstStep);

    /// <summary>Between batches. Returns why it cannot begin now; null if it has begun.</summary>
    string? BeginPurge();

    /// <summary>The long part, on any thread while batches go on. If it throws, the purge is over.</summary>
    void RunPurge();

    /// <summary>Between batches. Returns why the purge has to be repeated; null if it is complete.</summary>
    string? EndPurge();
}
