using System.Runtime.CompilerServices;
using static RaftActors.Internal.Client.Requests.ProposalPhase;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// The state machine of one proposal: its phase, when it is retried, and what its caller may be told. An illegal transition throws and
/// changes nothing. This is a mutable struct, so that a write allocates nothing for it: use it in place, and never copy it.
/// </summary>
/// <remarks>
/// The invariants, with a diagram in docs/internals/proposals.md:
/// <list type="number">
/// <item>A proposal goes to a log or a leader only from Waiting, and returns only if no log can commit it: it applies at most once.</item>
/// <item>A cancellation, timeout or stop says "not applied" only in Waiting and Withdrawn.</item>
/// <item>A proposal that was found never returns. Withdrawn and Confirmed are final.</item>
/// <item>Only a tracked proposal is in doubt or found. Exactly InDoubt, Fenced and FoundInDoubt keep the reason for a doubt.</item>
/// <item>Only the node's actor makes transitions, except <see cref="Cancel"/>. So only the way out of Waiting needs to be atomic.</item>
/// </list>
/// Whether the caller has its answer is not a phase: a timeout can answer in any phase, and the entry still takes its course.
/// </remarks>
internal struct ProposalState
{
    /// <summary>The answer to a proposal whose deadline passes after it was forwarded, and before the leader has answered.</summary>
    public static readonly OutcomeUnknown Unanswered = new("the request timed out while the leader had it");

    /// <summary>The answer to a forwarded proposal whose leader was replaced, if this member cannot find out what became of it.</summary>
    private static readonly OutcomeUnknown Replaced = new("the leader was replaced before it answered");

    /// <summary>
    /// The answer to a proposal that was certainly lost, but is not repeated, because it would be applied after a later command that is
    /// committed already.
    /// </summary>
    private static readonly NotLeader Overtaken = new(NodeId.None, null) { Reason = "it was lost, and a later command is committed" };

    /// <summary>The current phase. It is volatile, because a cancellation changes it from another thread.</summary>
    private volatile ProposalPhase _phase;

    /// <summary>
    /// True once the client has cancelled. A proposal that was not waiting then is withdrawn if it returns for another attempt.
    /// </summary>
    private volatile bool _isCancelRequested;

    /// <summary>
    /// The answer, such as "outcome unknown", by which the proposal's leader said that it cannot tell the outcome. The caller gets it if
    /// this member cannot find out from its own log. Null unless <see cref="HasDoubt"/>.
    /// </summary>
    private ProposalAnswer? _doubt;

    /// <summary>What this member currently knows about the proposal's entry.</summary>
    public readonly ProposalPhase Phase => _phase;

    /// <summary>
    /// True if this member can recognize the entry in its log, and so find out the outcome when a leader fails. Set when the proposal
    /// arrives: for a typed command that may be forwarded, and has no key, session or expected term.
    /// </summary>
    public bool IsTracked { get; set; }

    /// <summary>When the proposal first had to wait for a leader; null if it never had to.</summary>
    public TimeSpan? StalledSince { get; private set; }

    /// <summary>True if some log may hold the entry, so that the caller must not be told "not applied".</summary>
    public readonly bool MayBeInLog => _phase is not (Waiting or Withdrawn);

    /// <summary>True if the proposal's leader could not tell its outcome, and this member has not settled it yet.</summary>
    public readonly bool HasDoubt => _phase is InDoubt or Fenced or FoundInDoubt;

    /// <summary>
    /// True if this member has found the entry among its committed ones, but its result is not final yet, because the entry may still be
    /// skipped as a failed command.
    /// </summary>
    public readonly bool IsFound => _phase is Found or FoundInDoubt;

    /// <summary>
    /// True while the outcome depends on a leader's answer or on this member's log: the proposal is forwarded, found or in doubt.
    /// </summary>
    private readonly bool IsUnsettled => _phase is Forwarded or Found || HasDoubt;

    /// <summary>True if a leader's answer means that the proposal is in no log, and that another attempt may succeed.</summary>
    /// <remarks>
    /// A changed term or a failed stream counts only for a tracked proposal, one that this member can recognize in its log. An untracked
    /// one may expect a term that its caller has chosen, and its caller is told of a failed stream.
    /// </remarks>
    public static bool IsReturned(ProposalAnswer answer, bool isTracked) =>
        answer is NotLeader or ProposalRefused { Code: RefusalCode.Stopping }
        || (isTracked && answer is ProposalRefused { Code: RefusalCode.StreamFailed or RefusalCode.TermChanged });

    /// <summary>
    /// Returns what the caller is told when the deadline passes: <paramref name="redirect"/> if the proposal is certainly in no log, and
    /// otherwise the recorded doubt or "outcome unknown".
    /// </summary>
    public readonly ProposalAnswer AtTimeout(NotLeader redirect)
    {
        if (!MayBeInLog)
        {
            return redirect;
        }

        if (_doubt is { } doubt)
        {
            return doubt;
        }

        return _phase == InLog ? new OutcomeUnknown("the request timed out") : Unanswered;
    }

    /// <summary>
    /// Returns what the caller is told when the member stops or fails: a refusal if the proposal is certainly in no log, and otherwise
    /// "outcome unknown".
    /// </summary>
    public readonly ProposalAnswer AtStop(string reason, RefusalCode code) =>
        MayBeInLog ? new OutcomeUnknown(reason) : new ProposalRefused(code, reason);

    /// <summary>Withdraws the proposal now if it is waiting, and otherwise if it ever returns for another attempt. Thread-safe.</summary>
    public void Cancel()
    {
        _isCancelRequested = true;
        Interlocked.CompareExchange(ref _phase, Withdrawn, Waiting);
    }

    /// <summary>
    /// Records when the proposal first had to wait for a leader; later calls keep that time. It throws if the proposal may be in a log.
    /// </summary>
    public void Stall(TimeSpan now)
    {
        Require(!MayBeInLog);
        StalledSince ??= now;
    }

    /// <summary>
    /// Marks the proposal as in the log, just before it is given to this member's core. Returns false if it was withdrawn, and must not go
    /// there.
    /// </summary>
    public bool TryAppend() => TryLeaveQueue(InLog);

    /// <summary>
    /// Marks the proposal as forwarded, just before it is sent to the leader. Returns false if it was withdrawn, and must not go there.
    /// </summary>
    public bool TryForward() => TryLeaveQueue(Forwarded);

    /// <summary>Returns the proposal to waiting, because this member's core has refused to append it.</summary>
    public void OnRefused()
    {
        Require(_phase == InLog);
        ReturnToWaiting();
    }

    /// <summary>
    /// Puts the proposal in doubt, because this member, as leader, may never commit the entry that it has appended. Its log will show the
    /// outcome later. Returns false if the proposal is untracked (its entry cannot be recognized in the log), so that its caller has to be
    /// told now that the outcome is unknown.
    /// </summary>
    public bool TryDoubt(OutcomeUnknown reason)
    {
        Require(_phase is InLog or InDoubt);
        _phase = IsTracked ? InDoubt : InLog;
        _doubt = IsTracked ? reason : null;
        return IsTracked;
    }

    /// <summary>Records that the proposal's entry is among the committed entries of this member's log.</summary>
    public void OnFound()
    {
        Require(IsTracked && IsUnsettled);
        _phase = HasDoubt ? FoundInDoubt : Found;
    }

    /// <summary>
    /// Handles the answer of the leader that the proposal was forwarded to. If that leader cannot tell the outcome, a tracked proposal (one
    /// that this member can recognize in its log) is put in doubt. <paramref name="isFenced"/> is true if that leader will not append it
    /// any more.
    /// </summary>
    /// <returns>True if the caller gets that answer. Otherwise the proposal is in doubt, or has returned for another attempt.</returns>
    public bool OnLeaderAnswer(ProposalAnswer answer, bool isFenced)
    {
        Require(IsUnsettled);

        // This member's log counts for more than a refusal, which a restarted leader may give to the repetition of a frame.
        bool isContradicted = IsFound
            && answer is NotLeader or Overloaded or ProposalRefused { Code: not RefusalCode.SessionResultForgotten };
        if (IsTracked && (isContradicted || answer is OutcomeUnknown or CommittedNotApplied))
        {
            // Only the first doubt counts, and only that can fence.
            _doubt ??= isContradicted ? new OutcomeUnknown("it is committed, but its leader has restarted") : answer;
            if (IsFound)
            {
                _phase = FoundInDoubt;
            }
            else if (!HasDoubt)
            {
                _phase = isFenced ? Fenced : InDoubt;
            }

            return false;
        }

        if (IsReturned(answer, IsTracked))
        {
            ReturnToWaiting();
        }

        return MayBeInLog;
    }

    /// <summary>
    /// Decides from this member's log what became of a proposal whose leader cannot tell, or whose term has ended. One that is certainly
    /// lost waits for another attempt. One whose entry was found gets the local state machine's result, once a barrier (a later write
    /// without effect, and a linearizable read) has ruled out that the entry is skipped. Only a tracked proposal can be recognized in the
    /// log.
    /// </summary>
    /// <returns>The caller's answer. Null if the proposal is still undecided, or has returned for another attempt.</returns>
    public ProposalAnswer? Settle(in LogEvidence log, bool concernsSession)
    {
        Require(IsUnsettled);
        if (!IsTracked)
        {
            // A session's client can repeat it safely, which is faster than waiting for a leader that may be frozen.
            return log.IsTermOver && concernsSession ? Replaced : null;
        }

        if (!IsFound && (log.IsTermOver || log.IsPastBarrier))
        {
            // Within its term, a leader that is not fenced may still append the proposal after the barrier.
            bool isLost = log.IsSearched && (log.IsTermOver || _phase == Fenced);
            if (!isLost)
            {
                return _doubt ?? Replaced;
            }

            ReturnToWaiting();
            return log.IsOvertaken ? Overtaken : null;
        }

        if (!log.CanFindOut || !log.IsPastBarrier || log.HasLateSkip)
        {
            // A member that cannot find out waits only for a leader that has not answered yet.
            return log.CanFindOut ? null : _doubt;
        }

        ProposalAnswer answer = log.Applied ?? _doubt ?? Replaced;
        _phase = Confirmed;
        _doubt = null;
        return answer;
    }

    /// <summary>Moves atomically from waiting to the next phase. Returns false if a cancellation came first.</summary>
    private bool TryLeaveQueue(ProposalPhase next, [CallerMemberName] string transition = "")
    {
        Require(!MayBeInLog, transition);
        return Interlocked.CompareExchange(ref _phase, next, Waiting) == Waiting;
    }

    /// <summary>
    /// Makes the proposal wait for another attempt, because it is certainly in no log. A cancellation that was requested meanwhile now
    /// withdraws it.
    /// </summary>
    private void ReturnToWaiting()
    {
        _doubt = null;

        // The exchange is a full fence: a concurrent Cancel either finds the proposal waiting, or its request is seen here.
        Interlocked.Exchange(ref _phase, Waiting);
        if (_isCancelRequested)
        {
            Cancel();
        }
    }

    /// <summary>Throws an invariant violation, which names the transition and the phase, if a transition is illegal.</summary>
    private readonly void Require(bool isLegal, [CallerMemberName] string transition = "") =>
        Invariant.That(isLegal, $"{transition} is illegal for a proposal in the phase {_phase} (tracked: {IsTracked}).");
}
