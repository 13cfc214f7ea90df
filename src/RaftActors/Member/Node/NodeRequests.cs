using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>Gives each request to the part that serves it, gathers proposals and reads into batches, and retries them.</summary>
internal sealed class NodeRequests(
    IActorRef self,
    RequestDeadlines deadlines,
    OpenProposals open,
    Proposals proposals,
    Reads reads,
    CommandPages pages,
    StatusRequests statuses,
    OperatorRequests operators,
    JournalReads journalReads,
    SnapshotSchedule snapshots,
    FeatureHost features,
    BlockedMember blocked,
    BlockedPeers blockedPeers,
    InDoubtProposals inDoubt)
{
    private bool _isFlushQueued;

    public bool IsStopping => proposals.IsStopping;

    public void Take(ClientRequest request)
    {
        // A status that came too late still shows that this actor runs.
        if (request.IsAnswered && request is not PendingStatus)
        {
            return;
        }

        if (proposals.IsStopping && request is not PendingStatus)
        {
            request.Abandon("the stream is being stopped", RefusalCode.Stopping);
            return;
        }

        if ((request is PendingRead read && blocked.TrySendAway(read)) || pages.TryTake(request))
        {
            return;
        }

        if (request is not PendingProposal proposal)
        {
            deadlines.Add(request);
            Serve(request);
            return;
        }

        deadlines.EnsureSweep(proposal);
        if (proposals.Take(proposal))
        {
            proposals.Flush();
        }
        else
        {
            QueueFlush();
        }
    }

    public void Flush()
    {
        _isFlushQueued = false;
        proposals.Flush();
        reads.Flush();
    }

    /// <summary>The features may have released the proposals and reads that they held back.</summary>
    public void RetryHeld()
    {
        reads.RetryAfterMigration();
        if (proposals.IsHolding)
        {
            QueueFlush();
        }
    }

    /// <summary>Proposals that wait for a leader or for the features are retried by the sweep.</summary>
    public void AfterMessage()
    {
        if (inDoubt.Review())
        {
            RetryLeaderless();
        }

        if (open.Leaderless > 0 || proposals.IsHolding)
        {
            deadlines.EnsureSweep();
        }
    }

    /// <summary>
    /// Answers requests whose time is up, forgets those that are answered, and gives the others another try where that is safe.
    /// </summary>
    public void Sweep()
    {
        deadlines.Sweep();
        blockedPeers.Expire();
        blocked.Sweep();
        inDoubt.Invalidate();
        proposals.Sweep();
        reads.Retry();
        Flush();
        if (!deadlines.IsEmpty || blocked.IsInQuery)
        {
            deadlines.EnsureSweep();
        }
    }

    /// <summary>Carries out an effect if it is the core's answer to a request.</summary>
    public bool Run(Effect effect)
    {
        switch (effect)
        {
            case Effect.ProposalAccepted accepted:
                proposals.OnAccepted(accepted);
                return true;
            case Effect.ProposalRefused refused:
                proposals.OnRefused(refused);
                return true;
            case Effect.ReadReady ready:
                reads.OnReady(ready);
                return true;
            case Effect.ReadRefused refused:
                reads.OnRefused(refused);
                return true;
            default:
                return operators.Run(effect);
        }
    }

    public void ReviewPages() => pages.Review();

    public void OnForwardedAnswers(ForwardedAnswers answers)
    {
        proposals.OnForwardedAnswers(answers);
        inDoubt.Invalidate();
    }

    public void OnPeerBlocked(MemberBlocked notice)
    {
        blockedPeers.Take(notice);
        reads.RetryHeld();
    }

    public void OnLeadershipLost(string reason)
    {
        operators.OnLeadershipLost();
        proposals.Forwarded.OnLeadershipLost(reason);
        SweepForwarded();
    }

    public void OnNewLeader(NodeId leader, Term term)
    {
        proposals.Forwarded.OnNewLeader(leader);
        pages.OnNewLeader(leader);
        SweepForwarded();
        operators.OnNewLeader(leader, term);
    }

    /// <summary>Flushes with a message, because the effects of the current step must be done first.</summary>
    public void RetryLeaderless()
    {
        open.RetryLeaderless();
        reads.Retry();
        self.Tell(FlushRequests.Instance);
    }

    public void OnUnreachable(NodeId peer)
    {
        blockedPeers.Forget(peer);
        proposals.Forwarded.OnUnreachable(peer);
        SweepForwarded();
    }

    /// <summary>What has arrived is still served. Later requests are refused, except those for the status.</summary>
    public void Stop()
    {
        proposals.Stop();
        reads.Flush();
    }

    public void AbandonWhatNeedsState(string reason)
    {
        deadlines.AbandonWhatNeedsState(reason);
        snapshots.End(new SnapshotFailed(reason));
    }

    public void AbandonAll(string reason, RefusalCode code)
    {
        deadlines.AbandonAll(reason, code);
        pages.Abandon();
    }

    private void Serve(ClientRequest request)
    {
        switch (request)
        {
            case PendingRead read:
                reads.Take(read);
                if (reads.HasArrived)
                {
                    QueueFlush();
                }

                break;
            case PendingStatus status:
                statuses.Take(status);
                break;
            case IPendingFeatureRequest pending:
                features.Take(pending);
                break;
            case PendingEntryRead entry:
                journalReads.Take(entry);
                break;
            case PendingLogPage page:
                journalReads.Take(page);
                break;
            case PendingSnapshot snapshot:
                snapshots.Take(snapshot);
                break;
            default:
                operators.Take(request);
                break;
        }
    }

    /// <summary>
    /// A marker behind the requests that are in the mailbox already: what has gathered when it arrives becomes one batch. No timer, no
    /// added delay.
    /// </summary>
    private void QueueFlush()
    {
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            self.Tell(FlushRequests.Instance);
        }
    }

    /// <summary>Their deadlines may be earlier now.</summary>
    private void SweepForwarded()
    {
        if (open.Forwarded.Count > 0)
        {
            deadlines.EnsureSweep();
        }
    }
}
