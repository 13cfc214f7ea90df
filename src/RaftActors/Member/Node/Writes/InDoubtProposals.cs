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
    private LogBarrier? _barrier;
    private long _barriers;
    private (long Number, LogIndex Applied) _passed;
    private (Term Term, TimeSpan Time) _noBarrierBefore;
    private (Term, NodeId, EntryId, int)? _reviewed;
    private bool _hasDoubts;

    /// <summary>Makes <see cref="Review"/> look again, after a change that it cannot see cheaply: the time, or a leader's answer.</summary>
    public void Invalidate() => _reviewed = null;

    /// <summary>Settles the proposals in doubt as far as the log allows. Cheap unless there are some, and something has changed.</summary>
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
            bool isInDoubt = sent.Term < node.Core.Term || sent.Proposal.State.HasDoubt;
            if (sent.Proposal.IsAnswered || (isInDoubt && TrySettle(sent)))
            {
                open.Forwarded.Remove(token);
                continue;
            }

            _hasDoubts |= isInDoubt;
            mayBeOvertaken |= sent.Proposal.State.IsTracked && !sent.Proposal.State.IsFound;
            if (isInDoubt && sent.Proposal.State.IsTracked)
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

    /// <summary>Shows the proposal's state what the log says, and carries out its decision. False if it is still undecided.</summary>
    private bool TrySettle(ForwardedToLeader sent)
    {
        PendingProposal proposal = sent.Proposal;
        bool isTermOver = sent.Term < open.Searched.Term;
        bool isPastBarrier = sent.Barrier != 0 && sent.Barrier <= _passed.Number;
        LogEvidence log = new(
            isTermOver,
            isPastBarrier,
            IsSearched: open.HasSearched(sent.After, isTermOver ? open.Searched.Index : _passed.Applied),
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
            // Only the leader's answer can help. A former leader gets one more election for it.
            proposal.ShortenDeadline(node.Now + node.Link.Settings.ElectionTimeoutMax);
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
