namespace RaftActors.Internal.Client.Published;

/// <summary>
/// What continuous backups need to know about a member. The node's actor publishes it for the loop that writes the backup folder.
/// </summary>
internal readonly record struct BackupPosition
{
    /// <summary>
    /// The identity that all members of this stream share. It keeps the backups of different streams with the same ID apart.
    /// </summary>
    public required StreamIdentity Identity { get; init; }

    /// <summary>
    /// Which history of the stream the member belongs to. A forced recovery begins a new one, which is backed up separately.
    /// </summary>
    public required Generation Generation { get; init; }

    /// <summary>
    /// The ID that the member generated when it started with an empty journal. By it, the backup recognizes what this member has written to
    /// the folder before.
    /// </summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The stream's members as this member knows them, including its own kind.</summary>
    public required StreamMembership Membership { get; init; }

    /// <summary>The last index that may be backed up: the commit index, or the applied index for a typed state machine.</summary>
    public required LogIndex Last { get; init; }

    /// <summary>
    /// The last index that is both committed and on this member's disk. The folder records it, to notice when the member later starts from
    /// an old copy of its disk.
    /// </summary>
    public required LogIndex Durable { get; init; }

    /// <summary>The term of the entry at <see cref="Durable"/>; zero if the log does not hold it.</summary>
    public Term DurableTerm { get; init; }

    /// <inheritdoc cref="RaftCore.HasForgottenEntries"/>
    public bool HasForgottenEntries { get; init; }

    /// <inheritdoc cref="RaftCore.CaughtUpAt"/>
    public LogIndex CaughtUpAt { get; init; }

    /// <summary>The index after which the member's log begins. Earlier entries have been compacted.</summary>
    public required LogIndex Base { get; init; }

    /// <summary>True if the member has a snapshot of its state.</summary>
    public required bool HasSnapshot { get; init; }

    /// <summary>The term of the leader while this member is up to date with it; otherwise zero.</summary>
    public required Term Term { get; init; }

    /// <summary>
    /// After this time on the node's clock, a follower no longer knows whether its leader has committed more. It keeps the backup from
    /// taking the old position of a stalled actor for the current one.
    /// </summary>
    public required TimeSpan KnownUntil { get; init; }

    /// <summary>True if the member's state machine has stopped, so that it will not become up to date by itself.</summary>
    public required bool HasStoppedApplying { get; init; }

    /// <summary>True if the member is the stream's leader.</summary>
    public required bool Leads { get; init; }

    /// <summary>
    /// On a leader, the end of its log when it was elected. An earlier leader may have acknowledged those entries, even if this member has
    /// not applied them yet.
    /// </summary>
    public required LogIndex LastAtElection { get; init; }

    /// <summary>True if the state machine takes typed commands; false if it takes bytes.</summary>
    public required bool IsTyped { get; init; }

    /// <summary>
    /// The state machine version that is in effect for the stream. A full backup of an earlier version is due for replacement.
    /// </summary>
    public required int Version { get; init; }
}
