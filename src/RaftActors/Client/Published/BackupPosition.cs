namespace RaftActors.Internal.Client.Published;

/// <summary>What continuous backups need to know about a member.</summary>
internal readonly record struct BackupPosition
{
    public required StreamIdentity Identity { get; init; }

    public required Generation Generation { get; init; }

    public required ulong Incarnation { get; init; }

    public required StreamMembership Membership { get; init; }

    /// <summary>The entries up to here may be backed up.</summary>
    public required LogIndex Last { get; init; }

    /// <summary>The entries up to here are committed and on this member's disk.</summary>
    public required LogIndex Durable { get; init; }

    /// <summary>The log begins after this index.</summary>
    public required LogIndex Base { get; init; }

    public required bool HasSnapshot { get; init; }

    /// <summary>The term of the leader while this member is up to date with it; otherwise zero.</summary>
    public required Term Term { get; init; }

    /// <summary>After this time on the node's clock, a follower no longer knows whether its leader has committed more.</summary>
    public required TimeSpan KnownUntil { get; init; }

    public required bool Leads { get; init; }

    public required bool IsTyped { get; init; }

    /// <summary>The effective state machine version.</summary>
    public required int Version { get; init; }
}
