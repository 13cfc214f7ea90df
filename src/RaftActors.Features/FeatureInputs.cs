namespace RaftActors.Features;

/// <summary>Something that has happened. The inputs that concern a single feature are in its folder.</summary>
internal interface IFeatureInput;

/// <summary>The role, the term or the leader has changed.</summary>
internal sealed record RoleChanged : IFeatureInput;

internal sealed record MembershipChanged : IFeatureInput;

/// <summary>A follower has answered this leader for the first time, or from another process than before.</summary>
internal sealed record PeerSeen(NodeId Peer) : IFeatureInput;

/// <summary>The batch has been appended to this member's log.</summary>
internal sealed record EntriesLogged(EntryBatch Batch) : IFeatureInput;

/// <summary>The answer to <see cref="FeatureEffect.Append"/>. The last entry is null if the Raft core has refused.</summary>
internal sealed record AppendEnded(object By, EntryId? Last) : IFeatureInput;

/// <summary>The applied index has risen. What the tables have published up to there has arrived before.</summary>
internal sealed record EntriesApplied : IFeatureInput
{
    public static EntriesApplied Instance { get; } = new();
}

/// <summary>Nothing is applied any more.</summary>
/// <param name="Reason">Why not.</param>
/// <param name="Suspects">One of these entries has stopped the state machine; null if something else has.</param>
internal sealed record ApplyStopped(string Reason, EntryRun? Suspects) : IFeatureInput
{
    /// <summary>An entry has killed the process, so later ones must not be tried.</summary>
    public bool HasKilled { get; init; }

    /// <summary>The state has diverged or is lost, and only the leader's can replace it.</summary>
    public bool AwaitsRebuild { get; init; }
}

/// <summary>The state machine has loaded a snapshot from the leader.</summary>
internal sealed record StateReplaced : IFeatureInput;

/// <summary>The journal has recorded a new snapshot.</summary>
internal sealed record SnapshotRecorded(LogIndex Index) : IFeatureInput;

/// <summary>What one message to the state machine's side has led to.</summary>
internal sealed record MachineReports(IFeatureInput[] Inputs);

/// <summary>Consecutive entries of one batch.</summary>
internal readonly record struct EntryRun(EntryBatch Batch, LogIndex From, LogIndex To)
{
    public bool Contains(LogIndex index) => index >= From && index <= To;
}
