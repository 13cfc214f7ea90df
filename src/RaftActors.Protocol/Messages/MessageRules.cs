namespace RaftActors.Protocol;

/// <summary>
/// Validates messages from peers before any handler sees them, so that a corrupt one changes nothing and no handler has to check for it.
/// The rules need no state but the membership and the term.
/// </summary>
/// <remarks>
/// This member's membership may be outdated, so requests of an unknown leader or candidate are accepted (thesis section 4.1, "servers
/// process incoming RPC requests without consulting their current configurations"). Most replies are accepted only from members.
/// </remarks>
internal static class MessageRules
{
    /// <summary>
    /// The highest log index or term that a message may name. No real stream gets there, and arithmetic above it does not overflow.
    /// </summary>
    public const long HighestPosition = 1L << 62;

    /// <summary>
    /// How far a message's term may be ahead of this member's. No member falls that far behind, because each term costs a write to disk,
    /// and the leap of the term after a restore or a forced recovery is bounded by the date (<see cref="Epochs"/>). Without the limit, one
    /// corrupt message could use up the stream's terms for good.
    /// </summary>
    public const long MaxTermJump = 1L << 38;

    /// <summary>Validates a message's sender, term and fields. Returns why no correct peer can have sent it; null if it is valid.</summary>
    public static string? WhyImpossible(StreamMembership membership, Term term, NodeId self, NodeId from, PeerMessage message)
    {
        if (from.IsNone)
        {
            return "it has no sender";
        }

        if (from == self)
        {
            return "a member does not write to itself";
        }

        if (membership.Find(from) is null && !MayComeFromNonMember(message))
        {
            return "the sender is not a member of the stream";
        }

        // A negative term is rejected by the rules for each message below.
        if (message.Term.Value - term.Value > MaxTermJump || message.Term.Value > HighestPosition)
        {
            return $"term {message.Term} is too far from term {term}";
        }

        return WhyFieldsAreImpossible(message);
    }

    /// <summary>
    /// True for the messages that are accepted from outside of this member's membership. A leader or candidate may belong to a newer
    /// membership, and a removed member still acknowledges appends until it has learned of its removal.
    /// </summary>
    private static bool MayComeFromNonMember(PeerMessage message) =>
        message is AppendEntries or InstallSnapshot or RequestVote or TimeoutNow or AppendEntriesReply or RecoveryNotice or Introduction;

    /// <summary>Checks the fields of a message by the rules for its type. Returns what is wrong; null if nothing is.</summary>
    private static string? WhyFieldsAreImpossible(PeerMessage message) => message switch
    {
        RequestVote { Term.Value: <= 0 } => "a vote is asked for in term 0",
        RequestVote request when !IsValidIndex(request.Joined.Index) => "a candidate joined at an impossible log index",
        RequestVote request => WhyImpossible(request.LastEntry, request.Term),
        RequestVoteReply reply when reply.Term < Term.Zero || reply.RequestTerm <= Term.Zero => "a vote is answered in term 0",
        RequestVoteReply => null,
        AppendEntries append => WhyImpossible(append),
        AppendEntriesReply reply when IsValid(reply) => null,
        AppendEntriesReply => "an append is answered without a term or a token, or with an impossible position",
        InstallSnapshot install => WhyImpossible(install),
        InstallSnapshotReply { Term.Value: > 0, Token: > 0, Snapshot.Value: > 0, Offset: >= 0 } => null,
        InstallSnapshotReply => "a snapshot is answered without a term or a token, or with an impossible position",
        Introduction introduction when IsValid(introduction) => null,
        Introduction => "an introduction has no node id or no incarnation ID",
        TimeoutNow { Term.Value: > 0 } => null,
        TimeoutNow => "an election is asked for in term 0",
        ReadIndexRequest { Term.Value: > 0 } => null,
        ReadIndexRequest => "a read is asked for in term 0",
        ReadIndexReply { Term.Value: > 0 } reply when IsValidIndex(reply.Index) => null,
        ReadIndexReply => "a read is answered with an impossible position",
        RecoveryNotice notice when IsValid(notice) => null,
        RecoveryNotice => "a notice of a recovery says nothing of it",
        _ => $"messages of type {message.GetType().Name} are unknown",
    };

    /// <summary>True if a log index from a message is neither negative nor so large that arithmetic with it could overflow.</summary>
    private static bool IsValidIndex(LogIndex index) => index.Value is >= 0 and <= HighestPosition;

    /// <summary>
    /// True if the reply to an append has a term and a token (the sequence number of the append), and all its log indexes are in the valid
    /// range.
    /// </summary>
    private static bool IsValid(AppendEntriesReply reply) =>
        reply.Term > Term.Zero
        && reply.Token > 0
        && IsValidIndex(reply.CurrentIndex)
        && IsValidIndex(reply.ConflictHint.Index)
        && IsValidIndex(reply.Applied);

    /// <summary>
    /// True if an introduction's term is not negative, and each member that it lists has a node ID and an incarnation ID.
    /// </summary>
    private static bool IsValid(Introduction introduction) =>
        introduction.Term >= Term.Zero && introduction.Known.All(known => known.Incarnation != 0 && !known.Member.IsNone);

    /// <summary>
    /// True if the notice of a forced recovery has a term, and its membership records a recovery at a valid term and index.
    /// </summary>
    private static bool IsValid(RecoveryNotice notice) =>
        notice.Term > Term.Zero
        && notice.Membership.Recovery is { Since.Value: > 0 and <= HighestPosition } recovery
        && IsValidIndex(recovery.Base.Index);

    /// <summary>
    /// Validates an append: it has a term and a token, its batches follow the previous entry and each other with terms that never fall or
    /// exceed the leader's, and membership entries can be decoded. Returns what is wrong; null if nothing is.
    /// </summary>
    private static string? WhyImpossible(AppendEntries append)
    {
        if (append.Term <= Term.Zero || append.Token == 0 || append.Commit < LogIndex.Zero)
        {
            return "an append has no term, no token or no commit index";
        }

        if (WhyImpossible(append.Previous, append.Term) is { } impossible)
        {
            return impossible;
        }

        EntryId last = append.Previous;
        for (int i = 0; i < append.Batches.Count; i++)
        {
            EntryBatch batch = append.Batches[i];
            if (batch.FirstIndex != last.Index.Next || batch.Term < last.Term)
            {
                return $"batch {batch} cannot follow entry {last}";
            }

            if (batch.IsMembership && batch[batch.FirstIndex] is var entry && !MembershipCodec.TryDecode(entry.Data.Span, out _))
            {
                return $"entry {entry.Id} does not hold a membership";
            }

            last = batch.LastId;
        }

        return WhyImpossible(last, append.Term);
    }

    /// <summary>
    /// Validates a block of a snapshot: it has a term, a token and a valid last entry, and its data lies within the snapshot. Returns what
    /// is wrong; null if nothing is.
    /// </summary>
    private static string? WhyImpossible(InstallSnapshot install)
    {
        bool isPossible = install.Term > Term.Zero
            && install.Token != 0
            && install.Snapshot.Last.Index > LogIndex.Zero
            && install.Offset >= 0
            && install.End <= install.TotalSize
            && (install.Data.Length > 0 || install.TotalSize == 0);
        return isPossible
            ? WhyImpossible(install.Snapshot.Last, install.Term)
            : "a snapshot block has no term, no token, no entry or no valid offset";
    }

    /// <summary>
    /// Validates an entry ID in a message of <paramref name="term"/>: its index is in range, its term is not newer, and either both are 0
    /// or neither is. Returns what is wrong; null if nothing is.
    /// </summary>
    private static string? WhyImpossible(EntryId entry, Term term)
    {
        bool isPossible = IsValidIndex(entry.Index)
            && entry.Term >= Term.Zero
            && entry.Term <= term
            && (entry.Index == LogIndex.Zero) == (entry.Term == Term.Zero);
        return isPossible ? null : $"entry {entry} cannot exist in term {term}";
    }
}
