using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.FeatureHosting;
using RaftActors.Internal.Journaling;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Node;

// Every request but proposals begins here, and all are looked after until they are answered: at the latest two longest election timeouts
// after what they wait for is gone.
internal sealed partial class NodeActor
{
    private static readonly object SweepKey = new();

    private readonly TimerLag _timerLag = new();
    private readonly TimeSpan _sweepEvery;
    private TimeSpan _sweepAt = TimeSpan.MaxValue;
    private bool _isElectionRequested;

    private void Serve(ClientRequest request)
    {
        _openRequests.Add(request);
        switch (request)
        {
            case PendingRead read:
                _reads.Take(read);
                if (_reads.HasArrived)
                {
                    QueueFlush();
                }

                break;
            case PendingStatus status:
                Take(status);
                break;
            case IPendingFeatureRequest pending:
                _features.Take(pending);
                break;
            case PendingEntryRead entry:
                _journalReads.Take(entry);
                break;
            case PendingElection election when _lastRole is null:
                // The core ignores it until its incarnation is on disk, which is when it announces its first role.
                _isElectionRequested = true;
                election.Done();
                break;
            case PendingSnapshot snapshot:
                _snapshots.Take(snapshot);
                break;
            default:
                _operators.Take(request);
                break;
        }
    }

    private void EnsureSweep() => SweepWithin(_sweepEvery);

    /// <summary>
    /// Nothing is due for a proposal on its way to a leader's log before its deadline, or the first inquiry. With many streams, a timer
    /// for each would cost as much as the proposal.
    /// </summary>
    private void EnsureSweep(PendingProposal proposal)
    {
        if (proposal.Deadline <= _sweepAt)
        {
            long ticks = Math.Min((proposal.Deadline - Now).Ticks, _link.Settings.ElectionTimeoutMax.Ticks / 2);
            SweepWithin(TimeSpan.FromTicks(Math.Max(ticks, _sweepEvery.Ticks)));
        }
    }

    private void SweepWithin(TimeSpan delay)
    {
        TimeSpan at = Now + delay;
        if (at < _sweepAt)
        {
            _sweepAt = at;
            Timers.StartSingleTimer(SweepKey, SweepRequests.Instance, delay);
        }
    }

    /// <summary>
    /// Answers requests whose time is up, forgets those that are answered, and gives the others another try where that is safe.
    /// </summary>
    private void Sweep()
    {
        _sweepAt = TimeSpan.MaxValue;
        TimeSpan now = Now;
        _openRequests.Sweep(request =>
        {
            if (now >= request.Deadline)
            {
                request.TimeOut();
            }
        });
        StepDownWithStalledJournal();
        _proposals.Sweep();
        _reads.Retry();
        Flush();
        if (!_openRequests.IsEmpty || !_openProposals.IsEmpty)
        {
            EnsureSweep();
        }

        EndWhenDrained();
    }

    /// <summary>
    /// A member whose disk does not answer can apply nothing, and as a leader its heartbeats go out as ever: its clients would wait for
    /// nothing. It steps down if the others can elect a successor without its vote, which needs the disk.
    /// </summary>
    private void StepDownWithStalledJournal()
    {
        if (!_disk.IsSilent)
        {
            return;
        }

        if (_core.IsReplaceable)
        {
            LogLines.JournalStalled(_log, _link.Id, Me, _writes.LongestWait);
            Step(new RaftInput.StepDown { Reason = "its journal does not answer" });
        }
        else if (_core.Role == Role.Leader)
        {
            _openProposals.AnswerInLogSince(Now - _disk.Timeout, "this member leads, but its journal does not answer");
            _health.LogChange();
        }

        foreach (ClientRequest request in _openRequests.All)
        {
            if (request is PendingRead or PendingSnapshot or PendingMembershipChange)
            {
                request.Abandon("the journal does not answer", RefusalCode.Stopping);
            }
        }
    }

    /// <summary>What lies in the mailbox of the state machine's actor when that ends is answered by nobody else.</summary>
    private void AbandonWhatNeedsState(string reason)
    {
        foreach (ClientRequest request in _openRequests.All)
        {
            switch (request)
            {
                case PendingRead read:
                    read.Abandon(reason, RefusalCode.StateMachineFailed);
                    break;
                case PendingStatus status:
                    status.TimeOut();
                    break;
            }
        }

        _snapshots.End(new SnapshotFailed(reason));
    }

    private void AbandonOpen(string reason, RefusalCode code)
    {
        _openProposals.Clear(request => request.Abandon(reason, code));
        _openRequests.Clear(request => request.Abandon(reason, code));
        _pages.Abandon();
    }

    private void Take(PendingStatus request)
    {
        (StreamHealth health, string? why) = _health.Read();
        request.SoFar = new StreamStatus
        {
            Stream = _link.Id,
            Name = _link.Definition.Name,
            Node = Me,
            Role = _core.Role,
            Term = _core.Term,
            VotedFor = _core.VotedFor,
            Leader = _core.Leader,
            LeaderSince = _core.Leader.IsNone ? null : _link.Status.Leader?.Date,
            CommitIndex = _core.CommitIndex,
            CommitTerm = _core.TermAt(_core.CommitIndex) ?? Term.Zero,
            Generation = _core.Generation,
            AppliedIndex = _core.AppliedIndex,
            LastEntry = _core.LastEntry,
            DurableIndex = _core.DurableIndex,
            SnapshotIndex = _core.Snapshot?.Last.Index ?? LogIndex.Zero,
            Membership = _core.Membership,
            Incarnation = _core.Incarnation,
            Identity = _core.Identity,
            IsLeaderLeaseValid = _core.IsLeaderLeaseValid,
            IsReadOnly = _link.Status.IsReadOnly,
            HasLostJournal = _core.HasLostJournal,
            Peers = PeerStates(),
            Health = health,
            HealthReason = why,
            FailureReason = health == StreamHealth.Failed ? why : null,
            IsReady = _health.Serves(health) && !_link.Gate.IsShuttingDown && (_core.Role != Role.Leader || _core.IsReady),
            LastPeerActivity = _link.Status.LastPeerActivity,
            TimerLag = _timerLag.Worst(Now),
            Queues = new QueueSizes
            {
                OpenRequests = _link.Gate.OpenRequests,
                WaitingForLeader = _openProposals.Leaderless,
                Forwarded = _openProposals.Forwarded.Count,
                Waiters = _openProposals.InLog,
                ApplyQueue = _core.CountEntries(_core.AppliedIndex, _core.CommitIndex),
                JournalWrites = _writes.Count,
                JournalBytes = _writes.Bytes,
                JournalWriteTime = _writes.AverageTime,
                Reads = _reads.Count,
            },
        };
        request.SoFar = _features.Complete(request.SoFar);
        if (_applying.HasEnded)
        {
            request.TimeOut();
        }
        else
        {
            _stateMachine.Tell(new CompleteStatus(request));
        }
    }

    private ImmutableArray<StreamPeerStatus> PeerStates() =>
        [.. _core.Peers.Select(p => new StreamPeerStatus(p.Id, p.Match, p.Next, p.State.ToString(), _channels.IsReachable(p.Id)))];
}
