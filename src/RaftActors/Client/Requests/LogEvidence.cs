namespace RaftActors.Internal.Client.Requests;

/// <summary>What a member's own log shows about a proposal that its leader may never answer.</summary>
/// <param name="IsTermOver">An entry of a later term than the proposal's is committed.</param>
/// <param name="IsPastBarrier">This member has applied a barrier that it proposed after the doubt arose.</param>
/// <param name="IsSearched">All entries up to that later term, or else the barrier, were searched: no snapshot has replaced any.</param>
/// <param name="IsOvertaken">A proposal that arrived later is committed, so a retry would break their order.</param>
/// <param name="CanFindOut">This member still receives and applies entries.</param>
/// <param name="HasLateSkip">A decision to skip an entry is not committed yet, and may void a local result.</param>
/// <param name="Applied">The answer of the local state machine, if it has given one. Null before the barrier.</param>
internal readonly record struct LogEvidence(
    bool IsTermOver, bool IsPastBarrier, bool IsSearched, bool IsOvertaken, bool CanFindOut, bool HasLateSkip, ProposalCommitted? Applied);
