namespace RaftActors.Internal.Client.Published;

/// <summary>The latest leader that a member has heard of, and since when on the member's clock.</summary>
internal sealed record KnownLeader(NodeId Leader, TimeSpan Since, StreamMembership Membership)
{
    public Term Term { get; init; }

    /// <summary><see cref="Since"/> by the calendar, for people.</summary>
    public DateTimeOffset Date { get; init; }
}
