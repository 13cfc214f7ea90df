namespace RaftActors.Protocol;

/// <summary>A follower's answer to <see cref="AppendEntries"/>. An acknowledgement is sent only when the entries are on its disk.</summary>
/// <param name="Term">The follower's own term.</param>
/// <param name="Token">The token of the request. It covers all lower tokens of the term: acknowledgements that become possible
/// with the same write are sent as one, with the highest token.</param>
/// <param name="Accepted">True when the follower's log matches the leader's up to <paramref name="CurrentIndex"/>, on its disk.</param>
/// <param name="CurrentIndex">
/// If accepted, the last index known to match and to be durable. If refused, the last index of the follower's log.
/// </param>
/// <param name="ConflictHint">
/// Refused: the first entry of the term at the conflicting index in the follower's log, so that the leader skips a whole term at a time
/// (Raft paper section 5.3, end); not below what the follower knows to be committed. With term 0 when the log is just too short.
/// </param>
/// <param name="Applied">If accepted, the follower's applied index; 0 if it does not report one.</param>
/// <param name="Busy">
/// If accepted, true when the follower takes no entries until a later reply says otherwise, for example because its backlog is full. It has
/// stored the request's entries only if <paramref name="CurrentIndex"/> says so.
/// </param>
public sealed record AppendEntriesReply(
    Term Term,
    ulong Token,
    bool Accepted,
    LogIndex CurrentIndex,
    EntryId ConflictHint = default,
    LogIndex Applied = default,
    bool Busy = false) : PeerMessage(Term), IPromise
{
    /// <summary>
    /// In an acknowledgement: true if the follower has committed and applied its whole log, and supports quiescence, so that the leader may
    /// stop its heartbeats.
    /// </summary>
    public bool MayQuiesce { get; init; }

    /// <summary>In an acknowledgement: how well the follower could serve as leader. The leader chooses its successor by that.</summary>
    internal Fitness Fitness { get; init; }

    /// <summary>
    /// In an acknowledgement: true if the follower's disk is full (<see cref="DiskSpace"/>).
    /// </summary>
    public bool IsDiskFull { get; init; }
}
