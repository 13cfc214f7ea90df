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

/// <summary>
/// The node's entry point for the requests of clients and operators. It passes each to the part that serves it, gathers proposals and reads
/// into batches, and has them retried when the leader changes. Runs in the node's actor.
/// </summary>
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
    /// <summary>
    /// True while the node's mailbox holds a flush marker, the message to itself that ends the current batch of proposals and reads.
    /// <see cref="QueueFlush"/> sets it and <see cref="Flush"/> clears it, so that a batch sends only one marker.
    /// </summary>
    private bool _isFlushQueued;

    /// <summary>True once a graceful stop has begun. New requests are then refused, except those for the status.</summary>
    public bool IsStopping => proposals.IsStopping;

    /// <summary>
    /// Accepts a request that has arrived in the node's mailbox. A proposal joins the next batch. Any other request gets its deadline
    /// watched, and goes to the part that serves it. A stopping node serves only status requests.
    /// </summary>
    public void Take(ClientRequest request)
    {
        // A status request is served even if it has timed out, because that still shows that this actor runs.
        if (request.IsAnswered && request is not PendingStatus)
        {
            return;
        }

        if (proposals.IsStopping && request is not PendingStatus)
        {
            request.Abandon("the stream is being stopped", RefusalCode.Stopping);
            return;
        }

        if (request is PendingRead read && blocked.TrySendAway(read))
        {
            // A slow query blocks this member, and the client has been told to ask another.
            return;
        }

        if (pages.TryTake(request))
        {
            return;
        }

        if (request is PendingProposal proposal)
        {
            TakeProposal(proposal);
            return;
        }

        deadlines.Add(request);
        Serve(request);
    }

    /// <summary>
    /// Ends the current batch: the proposals that have gathered are appended or forwarded, and the reads ask for one read index together.
    /// </summary>
    public void Flush()
    {
        _isFlushQueued = false;
        proposals.Flush();
        reads.Flush();
    }

    /// <summary>
    /// Retries the reads that waited for a migration of the state, and the proposals that were held back before the log, for example until
    /// that migration has ended. Called after inputs of the features, any of which may have ended such a wait.
    /// </summary>
    public void RetryHeld()
    {
        reads.RetryAfterMigration();
        if (proposals.IsHolding)
        {
            QueueFlush();
        }
    }

    /// <summary>
    /// Settles the proposals whose outcome is in doubt because their leader was replaced or has lost them, and retries those that waited
    /// behind them. If proposals still wait for a leader or for the features, it sets the timer that retries them. Called after each
    /// message of the node.
    /// </summary>
    public void AfterMessage()
    {
        bool mayRetryWaiting = inDoubt.Review();
        if (mayRetryWaiting)
        {
            RetryLeaderless();
        }

        if (open.Leaderless > 0 || proposals.IsHolding)
        {
            deadlines.EnsureSweep();
        }
    }

    /// <summary>
    /// Handles the tick of the request timer: times out overdue requests, drops answered ones, and retries the others where that is safe.
    /// The timer is set again while a request is open or a query runs.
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

    /// <summary>Carries out an effect if it is the core's answer to a proposal, a read or an operator's request.</summary>
    /// <returns>False if the effect is of another kind.</returns>
    public bool TryRun(Effect effect)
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

    /// <summary>Checks whether the subscribers' open requests for pages of committed commands can be answered now.</summary>
    public void ReviewPages() => pages.Review();

    /// <summary>
    /// Handles a leader's answers to proposals that this member forwarded. An answer may leave a proposal's outcome unknown, so the
    /// proposals in doubt are checked against the log again.
    /// </summary>
    public void OnForwardedAnswers(ForwardedAnswers answers)
    {
        proposals.OnForwardedAnswers(answers);
        inDoubt.Invalidate();
    }

    /// <summary>
    /// Records that a slow query blocks a peer, or no longer does, and retries the reads that were held back because they repeat such a
    /// query.
    /// </summary>
    public void OnPeerBlocked(MemberBlocked notice)
    {
        blockedPeers.Take(notice);
        reads.RetryHeld();
    }

    /// <summary>
    /// Informs the open requests that this member no longer leads. Uncommitted proposals that it can recognize in its log wait as forwarded
    /// ones until the log decides their outcome; the others are answered "outcome unknown".
    /// </summary>
    public void OnLeadershipLost(string reason)
    {
        operators.OnLeadershipLost();
        proposals.Forwarded.OnLeadershipLost(reason);
        EnsureSweepOfForwarded();
    }

    /// <summary>
    /// Informs the requests that depend on a particular leader that the leader has changed. <paramref name="leader"/> is <c>None</c> if no
    /// leader is known any more.
    /// </summary>
    public void OnNewLeader(NodeId leader, Term term)
    {
        proposals.Forwarded.OnNewLeader(leader);
        pages.OnNewLeader(leader);
        EnsureSweepOfForwarded();
        operators.OnNewLeader(leader, term);
    }

    /// <summary>
    /// Requeues the proposals that waited for a leader and the reads that have failed. They are flushed by a message and not at once,
    /// because the effects of the core's current step must be done first.
    /// </summary>
    public void RetryLeaderless()
    {
        open.RetryLeaderless();
        reads.Retry();
        self.Tell(FlushRequests.Instance);
    }

    /// <summary>
    /// Handles a broken connection to a peer: forgets that a query blocks it, and limits the wait of proposals that were forwarded to it.
    /// </summary>
    public void OnUnreachable(NodeId peer)
    {
        blockedPeers.Forget(peer);
        proposals.Forwarded.OnUnreachable(peer);
        EnsureSweepOfForwarded();
    }

    /// <summary>
    /// Begins a graceful stop. The proposals and reads that have arrived are still served if they need not wait. Later requests are
    /// refused, except those for the status.
    /// </summary>
    public void Stop()
    {
        proposals.Stop();
        reads.Flush();
    }

    /// <summary>
    /// Fails the open requests that only the state machine could answer, including a snapshot that is being taken. Called when the state
    /// machine's actor has ended.
    /// </summary>
    public void AbandonWhatNeedsState(string reason)
    {
        deadlines.AbandonWhatNeedsState(reason);
        snapshots.End(new SnapshotFailed(reason));
    }

    /// <summary>Fails every open request with this reason, because the node is ending.</summary>
    public void AbandonAll(string reason, RefusalCode code)
    {
        deadlines.AbandonAll(reason, code);
        pages.Abandon();
    }

    /// <summary>
    /// Adds a proposal to the current batch. A full batch is flushed at once, and any other when its flush marker arrives.
    /// </summary>
    private void TakeProposal(PendingProposal proposal)
    {
        deadlines.EnsureSweep(proposal);
        bool isBatchFull = proposals.Take(proposal);
        if (isBatchFull)
        {
            proposals.Flush();
        }
        else
        {
            QueueFlush();
        }
    }

    /// <summary>
    /// Passes a request other than a proposal to the part that serves its type. All remaining types are operators' requests.
    /// </summary>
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
    /// Sends the node a flush marker, unless one is on its way. The marker queues behind the requests that are in the mailbox already, and
    /// all of those become one batch. So batching needs no timer, and adds no delay.
    /// </summary>
    private void QueueFlush()
    {
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            self.Tell(FlushRequests.Instance);
        }
    }

    /// <summary>
    /// Schedules a sweep, the check of the requests' deadlines, if any forwarded proposal is open. A change of leader or a broken
    /// connection may just have shortened its deadline.
    /// </summary>
    private void EnsureSweepOfForwarded()
    {
        if (open.Forwarded.Count > 0)
        {
            deadlines.EnsureSweep();
        }
    }
}
