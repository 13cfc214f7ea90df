namespace RaftActors.Internal.Client.Published;

/// <summary>The latest leader that a member has heard of, and since when on the member's clock.</summary>
internal sealed record KnownLeader(NodeId Leader, TimeSpan Since, StreamMembership Membership)
{
    /// <summary>The term in which that member leads.</summary>
    public Term Term { get; init; }

    /// <summary>The wall-clock time that corresponds to <see cref="Since"/>, for display in the status.</summary>
    public DateTimeOffset Date { get; init; }
}
