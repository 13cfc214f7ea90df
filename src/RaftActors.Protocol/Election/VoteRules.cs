namespace RaftActors.Protocol;

/// <summary>A voter's decision about a <see cref="RequestVote"/>: granted, or the reason for the refusal.</summary>
internal enum VoteVerdict : byte
{
    /// <summary>The vote is (in a pre-vote: would be) given.</summary>
    Granted = 0,

    /// <summary>Refused: the requested term is older than the voter's.</summary>
    TermIsOver = 1,

    /// <summary>Refused: the voter believes a leader to be alive, and the election is not a transfer by that leader.</summary>
    LeaderIsAlive = 2,

    /// <summary>Refused: the voter has already voted for another candidate in that term.</summary>
    VotedForAnother = 3,

    /// <summary>Refused: the candidate's log is less up to date than the voter's, or lacks entries known to be committed.</summary>
    LogIsBehind = 4,

    /// <summary>Refused: the voter is still joining the stream, and may not vote yet (<see cref="RaftState.IsJoining"/>).</summary>
    IsJoining = 5,

    /// <summary>Refused: the candidate was removed from the stream.</summary>
    CandidateIsRemoved = 6,
}

/// <summary>The state of a voter that the <see cref="VoteRules"/> need to judge a request.</summary>
/// <param name="Term">The voter's current term.</param>
/// <param name="VotedFor">The candidate that it has voted for in that term; none if it has not voted.</param>
/// <param name="LastEntry">The last entry of its log.</param>
/// <param name="LeaderIsAlive">
/// True if the voter believes a leader to be alive, for example because it has heard one within the minimum election timeout. It then
/// grants a vote only for a leadership transfer.
/// </param>
internal readonly record struct Voter(Term Term, NodeId VotedFor, EntryId LastEntry, bool LeaderIsAlive);

/// <summary>
/// The rules for granting a vote (Raft paper sections 5.2 and 5.4.1; pre-vote: thesis section 9.6; leader stickiness: thesis section
/// 4.2.3). They only decide, and neither send nor change anything.
/// </summary>
internal static class VoteRules
{
    /// <summary>
    /// Decides about a request for a vote or a pre-vote. It is granted if its term is not stale, no leader is alive (unless that leader is
    /// transferring leadership), the vote of that term is free, and the candidate's log is at least as up to date.
    /// </summary>
    public static VoteVerdict Judge(in Voter voter, NodeId candidate, RequestVote request)
    {
        if (request.Term < voter.Term)
        {
            return VoteVerdict.TermIsOver;
        }

        if (voter.LeaderIsAlive && !request.Transfer)
        {
            return VoteVerdict.LeaderIsAlive;
        }

        bool voteIsTaken = request.Term == voter.Term && !voter.VotedFor.IsNone && voter.VotedFor != candidate;
        if (voteIsTaken)
        {
            return VoteVerdict.VotedForAnother;
        }

        return request.LastEntry.IsAtLeastAsUpToDateAs(voter.LastEntry) ? VoteVerdict.Granted : VoteVerdict.LogIsBehind;
    }
}
