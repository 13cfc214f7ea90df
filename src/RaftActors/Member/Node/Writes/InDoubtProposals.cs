using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Finds out what became of the tracked proposals, which this member can recognize in its log, when their leader has been replaced or has
/// lost them. That log has the answer: a proposal can enter it only in the term in which it was sent. If its entry is there, the result
/// comes from this member's state machine. If it is missing when a later term commits, it is proposed again.
/// </summary>
/// <remarks>This needs no session, so nothing is stored for it, and a write costs nothing extra while its leader lives.</remarks>
internal sealed class InDoubtProposals(
    INode node, OpenProposals open, Proposals proposals, Applying applying, FeatureHost features, IActorRef self)
{
    /// <summary>
    /// The barrier that is under way, or has ended and is not collected yet; null if there is none. A barrier waits until this member has
    /// applied all that the leader's log held, after which the local log can show the outcome of proposals in doubt.
    /// </summary>
    private LogBarrier? _barrier;

    /// <summary>
    /// How many barriers have been started, which is also the number of the latest. A barrier waits until this member has caught up with
    /// the leader's log. A proposal in doubt waits for one that began after the doubt arose, and remembers its number.
    /// </summary>
    private long _barriersBegun;

    /// <summary>
    /// The number of the latest barrier that has succeeded, and the index that this member had applied then; zero before the first. The
    /// member had then caught up with the leader's log, so the proposals in doubt that waited for it, or for an earlier one, can be judged
    /// by the local log.
    /// </summary>
    private (long Number, LogIndex Applied) _lastPassedBarrier;

    /// <summary>
    /// The earliest time for the next barrier (a wait until this member has caught up with the leader's log) after one has failed, and the
    /// term in which that pause holds. In another term, a barrier may start at once.
    /// </summary>
    private (Term Term, TimeSpan Time) _noBarrierBefore;

    /// <summary>
    /// The term, the leader, the last searched entry and the number of forwarded proposals when the proposals in doubt were last reviewed.
    /// While these <see cref="ReviewInputs"/> stay the same, another review would find nothing new. Null forces one.
    /// </summary>
    private (Term, NodeId, EntryId, int)? _reviewedAt;

    /// <summary>
    /// True if the last review has left a proposal whose outcome is in doubt, because its leader was replaced or has lost it. Reviews then
    /// have to continue.
    /// </summary>
    private bool _hasDoubts;

    /// <summary>
    /// Makes the next <see cref="Review"/> examine the proposals again. Called after changes that it cannot detect cheaply: time has
    /// passed, or a leader has answered.
    /// </summary>
    public void Invalidate() => _reviewedAt = null;

    /// <summary>
    /// Settles the proposals whose outcome is in doubt as far as this member's log allows. For the rest it starts a barrier, which waits
    /// until this member has caught up with the leader's log. Once no proposal is left that might need a retry, forwarding resumes. Called
    /// after each message, and cheap unless something has changed.
    /// </summary>
    /// <returns>True if the proposals that were held back should be retried now.</returns>
    public bool Review()
    {
        ForwardedProposals forwarded = proposals.Forwarded;
        if (!_hasDoubts && !forwarded.IsInterrupted)
        {
            return false;
        }

        if (_reviewedAt == ReviewInputs() && _barrier is not { IsOver: true })
        {
            return false;
        }

        CollectFinishedBarrier();
        (TimeSpan barrierDeadline, bool mayNeedRetry) = SettleForwarded();
        if (barrierDeadline > node.Now)
        {
            BeginBarrierIfPossible(barrierDeadline);
        }

        _reviewedAt = ReviewInputs();
        if (mayNeedRetry || !forwarded.IsInterrupted)
        {
            return false;
        }

        forwarded.Resume();
        _reviewedAt = null;
        return open.Leaderless > 0 && !forwarded.IsLeaderRefusing;
    }

    /// <summary>
    /// Tries to settle each forwarded proposal that is in doubt or whose term has ended, and removes those that are settled or answered. If
    /// one stays in doubt and is tracked (recognizable in the log), it is assigned the next barrier, unless it has one. A barrier waits
    /// until this member has caught up with the leader's log.
    /// </summary>
    /// <returns>
    /// The latest deadline of the proposals that still need a barrier, or <c>MinValue</c> if none does; and whether a tracked proposal is
    /// left that may have to be sent again, which later ones must not overtake.
    /// </returns>
    private (TimeSpan BarrierDeadline, bool MayNeedRetry) SettleForwarded()
    {
        TimeSpan barrierDeadline = TimeSpan.MinValue;
        bool mayNeedRetry = false;
        _hasDoubts = false;
        foreach ((ulong token, ForwardedToLeader sent) in open.Forwarded)
        {
            PendingProposal proposal = sent.Proposal;
            bool isInDoubt = sent.Term < node.Core.Term || proposal.State.HasDoubt;
            bool isSettled = proposal.IsAnswered || (isInDoubt && TrySettle(sent));
            if (isSettled)
            {
                open.Forwarded.Remove(token);
                continue;
            }

            _hasDoubts |= isInDoubt;
            mayNeedRetry |= proposal.State.IsTracked && !proposal.State.IsFound;
            if (!isInDoubt || !proposal.State.IsTracked)
            {
                continue;
            }

            if (sent.Barrier == 0)
            {
                sent.Barrier = _barriersBegun + 1;
            }

            if (sent.Barrier > _lastPassedBarrier.Number && proposal.Deadline > barrierDeadline)
            {
                barrierDeadline = proposal.Deadline;
            }
        }

        return (barrierDeadline, mayNeedRetry);
    }

    /// <summary>
    /// The values whose change makes another <see cref="Review"/> worthwhile: the term, the leader, the last committed entry that was
    /// searched, and the number of forwarded proposals.
    /// </summary>
    private (Term, NodeId, EntryId, int) ReviewInputs() => (node.Core.Term, node.Core.Leader, open.Searched, open.Forwarded.Count);

    /// <summary>
    /// Tries to decide a proposal in doubt from what this member's log shows. Its <see cref="ProposalState"/> makes the decision, and this
    /// method carries it out: it answers the caller, or queues a proposal that was certainly lost for a retry.
    /// </summary>
    /// <returns>False if the proposal is still undecided.</returns>
    private bool TrySettle(ForwardedToLeader sent)
    {
        PendingProposal proposal = sent.Proposal;
        bool isTermOver = sent.Term < open.Searched.Term;
        bool isPastBarrier = sent.Barrier != 0 && sent.Barrier <= _lastPassedBarrier.Number;
        LogEvidence log = new(
            isTermOver,
            isPastBarrier,
            IsSearched: open.HasSearched(sent.After, isTermOver ? open.Searched.Index : _lastPassedBarrier.Applied),
            IsOvertaken: proposal.Order <= open.CommittedOrder,
            CanFindOut(),
            features.HasLateSkip,
            isPastBarrier ? sent.Applied : null);
        if (proposal.State.Settle(log, proposal.ConcernsSession) is { } answer)
        {
            proposal.Answer(answer);
        }
        else if (!proposal.State.MayBeInLog)
        {
            proposal.RestoreDeadline();
            proposals.Retry(proposal);
            return true;
        }
        else if (proposal.State.IsTracked && !log.CanFindOut)
        {
            // This member cannot consult its log, so only the former leader's answer can help. That gets one more election timeout.
            proposal.ShortenDeadline(node.Now + node.Link.Settings.ElectionTimeoutMax);
        }

        return proposal.IsAnswered;
    }

    /// <summary>
    /// True if this member can still learn a proposal's outcome from its own log: its state machine works, it is not stopping, and it still
    /// receives entries.
    /// </summary>
    private bool CanFindOut() => applying.Failure is null && !proposals.IsStopping && MembershipText.WhyItTakesNoPart(node.Core) is null;

    /// <summary>
    /// Starts a <see cref="LogBarrier"/> with this deadline, which waits until this member has caught up with the leader's log, so that
    /// proposals in doubt can be decided. Does nothing if one is under way, one has just failed, no leader is known, or this member cannot
    /// use the result. The barrier's end wakes the node with a message, after which <see cref="Review"/> runs.
    /// </summary>
    private void BeginBarrierIfPossible(TimeSpan deadline)
    {
        bool isTooSoon = _noBarrierBefore.Term == node.Core.Term && node.Now < _noBarrierBefore.Time;
        if (_barrier is not null || isTooSoon || node.Core.Leader.IsNone || !CanFindOut())
        {
            return;
        }

        _barriersBegun++;
        _noBarrierBefore.Term = node.Core.Term;
        _barrier = LogBarrier.Begin(node.Link, deadline, () => self.Tell(FlushRequests.Instance, ActorRefs.NoSender));
    }

    /// <summary>
    /// Takes the result of the barrier, the wait until this member has caught up with the leader's log, if that has ended. A success is
    /// recorded for the proposals in doubt that waited for it. After a failure, the next barrier waits for a heartbeat interval.
    /// </summary>
    private void CollectFinishedBarrier()
    {
        if (_barrier is not { IsOver: true } barrier)
        {
            return;
        }

        _barrier = null;
        if (barrier.Applied is { } applied)
        {
            _lastPassedBarrier = (_barriersBegun, applied);
        }
        else
        {
            _noBarrierBefore.Time = node.Now + node.Link.Settings.HeartbeatInterval;
        }
    }
}
