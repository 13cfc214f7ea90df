namespace RaftActors.Internal.Client.Published;

/// <summary>What continuous backups need to know about a member.</summary>
internal readonly record struct BackupPosition
{
    public required StreamIdentity Identity { get; init; }

    public required Generation Generation { get; init; }

    public required ulong Incarnation { get; init; }

    public required StreamMembership Membership { get; init; }

    /// <summary>The last index that may be backed up: the commit index, or the applied index for a typed state machine.</summary>
    public required LogIndex Last { get; init; }

    /// <summary>The last index that is both committed and on this member's disk.</summary>
    public required LogIndex Durable { get; init; }

    /// <summary>The index after which the member's log begins. Earlier entries have been compacted.</summary>
    public required LogIndex Base { get; init; }

    public required bool HasSnapshot { get; init; }

    /// <summary>The term of the leader while this member is up to date with it; otherwise zero.</summary>
    public required Term Term { get; init; }

    /// <summary>After this time on the node's clock, a follower no longer knows whether its leader has committed more.</summary>
    public required TimeSpan KnownUntil { get; init; }

    /// <summary>True if the member is the stream's leader.</summary>
    public required bool Leads { get; init; }

    public required bool IsTyped { get; init; }

    /// <summary>The effective state machine version.</summary>
    public required int Version { get; init; }
}
