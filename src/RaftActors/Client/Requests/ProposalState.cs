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
    /// <summary>The answer when the time is up while another leader has the proposal.</summary>
    public static readonly OutcomeUnknown Unanswered = new("the request timed out while the leader had it");

    private static readonly OutcomeUnknown Replaced = new("the leader was replaced before it answered");
    private static readonly NotLeader Overtaken = new(NodeId.None, null) { Reason = "it was lost, and a later command is committed" };

    private volatile ProposalPhase _phase;
    private volatile bool _isCancelRequested;
    private ProposalAnswer? _doubt;

    public readonly ProposalPhase Phase => _phase;

    /// <summary>The member can recognize the entry in its log, and so find out the outcome when a leader fails. Set on arrival.</summary>
    public bool IsTracked { get; set; }

    /// <summary>When the proposal first had to wait for a leader; null if it never had to.</summary>
    public TimeSpan? StalledSince { get; private set; }

    public readonly bool MayBeInLog => _phase is not (Waiting or Withdrawn);

    public readonly bool HasDoubt => _phase is InDoubt or Fenced or FoundInDoubt;

    public readonly bool IsFound => _phase is Found or FoundInDoubt;

    private readonly bool IsUnsettled => _phase is Forwarded or Found || HasDoubt;

    /// <summary>True if a leader's answer means that the proposal is in no log, and that another attempt may succeed.</summary>
    /// <remarks>An untracked proposal may name its caller's own term, and its caller is told of a failed stream.</remarks>
    public static bool IsReturned(ProposalAnswer answer, bool isTracked) =>
        answer is NotLeader or ProposalRefused { Code: RefusalCode.Stopping }
        || (isTracked && answer is ProposalRefused { Code: RefusalCode.StreamFailed or RefusalCode.TermChanged });

    /// <summary>What the caller is told when its time is up.</summary>
    public readonly ProposalAnswer AtTimeout(NotLeader redirect) =>
        !MayBeInLog ? redirect : _doubt ?? (_phase == InLog ? new OutcomeUnknown("the request timed out") : Unanswered);

    /// <summary>What the caller is told when the member stops or fails.</summary>
    public readonly ProposalAnswer AtStop(string reason, RefusalCode code) =>
        MayBeInLog ? new OutcomeUnknown(reason) : new ProposalRefused(code, reason);

    /// <summary>Withdraws the proposal if it is waiting, or else when it returns. For any thread.</summary>
    public void Cancel()
    {
        _isCancelRequested = true;
        Interlocked.CompareExchange(ref _phase, Withdrawn, Waiting);
    }

    /// <summary>Notes that the proposal has to wait for a leader.</summary>
    public void Stall(TimeSpan now)
    {
        Require(!MayBeInLog);
        StalledSince ??= now;
    }

    /// <summary>Precedes giving the proposal to this member's core. False if it is withdrawn, and must not go there.</summary>
    public bool TryAppend() => TryLeaveQueue(InLog);

    /// <summary>Precedes sending the proposal to another leader. False if it is withdrawn, and must not go there.</summary>
    public bool TryForward() => TryLeaveQueue(Forwarded);

    /// <summary>This member's core has refused the proposal.</summary>
    public void OnRefused()
    {
        Require(_phase == InLog);
        Return();
    }

    /// <summary>This member may never commit its own entry. False if the proposal is untracked, so that its caller must be told.</summary>
    public bool TryDoubt(OutcomeUnknown reason)
    {
        Require(_phase is InLog or InDoubt);
        (_phase, _doubt) = IsTracked ? (InDoubt, reason) : (InLog, null);
        return IsTracked;
    }

    /// <summary>The proposal's entry is among the committed entries of this member's log.</summary>
    public void OnFound()
    {
        Require(IsTracked && IsUnsettled);
        _phase = HasDoubt ? FoundInDoubt : Found;
    }

    /// <summary>Takes the answer of the leader that the proposal was forwarded to.</summary>
    /// <returns>True if the caller gets that answer. Otherwise the proposal is in doubt, or has returned for another attempt.</returns>
    public bool OnLeaderAnswer(ProposalAnswer answer, bool isFenced)
    {
        Require(IsUnsettled);

        // A leader of release 0.4.0 that has restarted may refuse the repetition of a frame that it has committed.
        bool isContradicted = IsFound
            && answer is NotLeader or Overloaded or ProposalRefused { Code: not RefusalCode.SessionResultForgotten };
        if (IsTracked && (isContradicted || answer is OutcomeUnknown or CommittedNotApplied))
        {
            // Only the first doubt counts, and only that can fence.
            _doubt ??= isContradicted ? new OutcomeUnknown("it is committed, but its leader has restarted") : answer;
            _phase = IsFound ? FoundInDoubt : HasDoubt ? _phase : isFenced ? Fenced : InDoubt;
            return false;
        }

        if (IsReturned(answer, IsTracked))
        {
            Return();
        }

        return MayBeInLog;
    }

    /// <summary>Decides the proposal from this member's log, because it is in doubt or its term has ended.</summary>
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

            Return();
            return log.IsOvertaken ? Overtaken : null;
        }

        if (!log.CanFindOut || !log.IsPastBarrier || log.HasLateSkip)
        {
            // A member that cannot find out waits only for a leader that has not answered yet.
            return log.CanFindOut ? null : _doubt;
        }

        ProposalAnswer answer = log.Applied ?? _doubt ?? Replaced;
        (_phase, _doubt) = (Confirmed, null);
        return answer;
    }

    private bool TryLeaveQueue(ProposalPhase next, [CallerMemberName] string transition = "")
    {
        Require(!MayBeInLog, transition);
        return Interlocked.CompareExchange(ref _phase, next, Waiting) == Waiting;
    }

    // The exchange is a full fence: a concurrent Cancel either finds the proposal waiting, or its request is seen here.
    private void Return()
    {
        _doubt = null;
        Interlocked.Exchange(ref _phase, Waiting);
        if (_isCancelRequested)
        {
            Cancel();
        }
    }

    private readonly void Require(bool isLegal, [CallerMemberName] string transition = "") =>
        Invariant.That(isLegal, $"{transition} is illegal for a proposal in the phase {_phase} (tracked: {IsTracked}).");
}
