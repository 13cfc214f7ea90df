using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Finds out what became of the tracked proposals whose leader has been replaced, or has lost them. This member's log has the answer: a
/// proposal can enter it only in the term in which it was sent. If its entry is there, the result comes from this member's state machine.
/// If it is missing when a later term commits, it is proposed again.
/// </summary>
/// <remarks>This needs no session, so nothing is stored for it, and a write costs nothing extra while its leader lives.</remarks>
internal sealed class InDoubtProposals(
    INode node, OpenProposals open, Proposals proposals, Applying applying, FeatureHost features, IActorRef self)
{
    private static readonly OutcomeUnknown Replaced = new("the leader was replaced before it answered");
    private static readonly NotLeader Overtaken = new(NodeId.None, null) { Reason = "it was lost, and a later command is committed" };

    private LogBarrier? _barrier;
    private long _barriers;
    private (long Number, LogIndex Applied) _passed;
    private (Term Term, TimeSpan Time) _noBarrierBefore;
    private (Term, NodeId, EntryId, int)? _reviewed;
    private bool _hasDoubts;

    /// <summary>Something has changed that <see cref="Review"/> cannot see cheaply, such as the time or a leader's answer.</summary>
    public void Invalidate() => _reviewed = null;

    /// <summary>Settles what can be settled. Cheap unless there are doubts, and news about them.</summary>
    /// <returns>True if the proposals that had to wait may go now.</returns>
    public bool Review()
    {
        ForwardedProposals forwarded = proposals.Forwarded;
        if ((!_hasDoubts && !forwarded.IsInterrupted) || (_reviewed == News() && _barrier is not { IsOver: true }))
        {
            return false;
        }

        EndBarrier();
        TimeSpan barrierUntil = TimeSpan.MinValue;
        bool mayBeOvertaken = false;
        _hasDoubts = false;
        foreach ((ulong token, ForwardedToLeader sent) in open.Forwarded)
        {
            bool isInDoubt = sent.Term < node.Core.Term || sent.Proposal.Doubt is not null;
            if (sent.Proposal.IsAnswered || (isInDoubt && TrySettle(sent)))
            {
                open.Forwarded.Remove(token);
                continue;
            }

            _hasDoubts |= isInDoubt;
            mayBeOvertaken |= sent.Proposal.IsTracked && sent.Entry is null;
            if (isInDoubt && sent.Proposal.IsTracked)
            {
                sent.Barrier = sent.Barrier == 0 ? _barriers + 1 : sent.Barrier;
                bool isLater = sent.Barrier > _passed.Number && sent.Proposal.Deadline > barrierUntil;
                barrierUntil = isLater ? sent.Proposal.Deadline : barrierUntil;
            }
        }

        if (barrierUntil > node.Now)
        {
            BeginBarrier(barrierUntil);
        }

        _reviewed = News();
        if (mayBeOvertaken || !forwarded.IsInterrupted)
        {
            return false;
        }

        forwarded.Resume();
        _reviewed = null;
        return open.Leaderless > 0 && !forwarded.IsLeaderRefusing;
    }

    private (Term, NodeId, EntryId, int) News() => (node.Core.Term, node.Core.Leader, open.Searched, open.Forwarded.Count);

    private bool TrySettle(ForwardedToLeader sent)
    {
        PendingProposal proposal = sent.Proposal;
        bool isTermOver = sent.Term < open.Searched.Term;
        bool isPastBarrier = sent.Barrier != 0 && sent.Barrier <= _passed.Number;
        ProposalAnswer unknown = proposal.Doubt ?? Replaced;
        if (!proposal.IsTracked)
        {
            // Its client can repeat it safely, which is faster than to wait for a leader that may be frozen.
            if (isTermOver && proposal.ConcernsSession)
            {
                proposal.Answer(unknown);
            }
        }
        else if (sent.Entry is null && (isTermOver || isPastBarrier))
        {
            bool isLost = isTermOver
                ? open.HasSearched(sent.After, open.Searched.Index)
                : sent.IsFenced && open.HasSearched(sent.After, _passed.Applied);
            if (isLost && proposal.Order > open.CommittedOrder)
            {
                proposal.RestoreDeadline();
                proposals.Retry(proposal);
                return true;
            }

            proposal.Answer(isLost ? Overtaken : unknown);
        }
        else if (!CanFindOut())
        {
            // Only the leader's answer can help. A former leader gets one more election for it.
            proposal.ShortenDeadline(node.Now + node.Link.Settings.ElectionTimeoutMax);
            if (proposal.Doubt is not null)
            {
                proposal.Answer(unknown);
            }
        }
        else if (sent.Entry is { } entry && isPastBarrier && !features.HasLateSkip)
        {
            proposal.Answer(sent.Result is { } result ? new ProposalCommitted(entry.Index, entry.Term, result) : unknown);
        }

        return proposal.IsAnswered;
    }

    private bool CanFindOut() => applying.Failure is null && !proposals.IsStopping && MembershipText.WhyItTakesNoPart(node.Core) is null;

    private void BeginBarrier(TimeSpan deadline)
    {
        bool isTooSoon = _noBarrierBefore.Term == node.Core.Term && node.Now < _noBarrierBefore.Time;
        if (_barrier is null && !isTooSoon && !node.Core.Leader.IsNone && CanFindOut())
        {
            _barriers++;
            _noBarrierBefore.Term = node.Core.Term;
            _barrier = LogBarrier.Begin(node.Link, deadline, () => self.Tell(FlushRequests.Instance, ActorRefs.NoSender));
        }
    }

    private void EndBarrier()
    {
        if (_barrier is not { IsOver: true } barrier)
        {
            return;
        }

        _barrier = null;
        if (barrier.Applied is { } applied)
        {
            _passed = (_barriers, applied);
        }
        else
        {
            _noBarrierBefore.Time = node.Now + node.Link.Settings.HeartbeatInterval;
        }
    }
}
