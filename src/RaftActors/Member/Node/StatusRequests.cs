using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>Gathers a member's status from the parts of its node. The state machine's actor completes it, and answers.</summary>
internal sealed class StatusRequests(
    INode node,
    NodeChildren children,
    MemberChannels channels,
    MemberHealth health,
    TimerLag timerLag,
    OpenProposals proposals,
    Reads reads,
    JournalWrites writes,
    Applying applying,
    FeatureHost features,
    RequestDeadlines deadlines)
{
    private static readonly TimeSpan EndlessQuery = TimeSpan.FromSeconds(30);

    /// <summary>Unlike a command, a query does not come back after a restart. But one tenant is no reason to stop all the others.</summary>
    private bool NeedsRestart => node.Link.Definition.IsDeclared
        && node.Link.CurrentCall is { Kind: MachineCallKind.Query } query && query.Duration >= EndlessQuery && !deadlines.AwaitsQuery;

    public void Take(PendingStatus request)
    {
        RaftCore core = node.Core;
        health.Review();
        HealthFinding found = health.Read();
        (StreamHealth state, string? why) = found;
        var peers = core.Peers.Select(p => new StreamPeerStatus(p.Id, p.Match, p.Next, p.State.ToString(), channels.IsReachable(p.Id)));
        request.SoFar = new StreamStatus
        {
            Stream = node.Link.Id,
            Name = node.Link.Definition.Name,
            Node = node.Link.Self,
            Role = core.Role,
            Term = core.Term,
            VotedFor = core.VotedFor,
            Leader = core.Leader,
            LeaderSince = core.Leader.IsNone ? null : node.Link.Status.Leader?.Date,
            CommitIndex = core.CommitIndex,
            CommitTerm = core.TermAt(core.CommitIndex) ?? Term.Zero,
            Generation = core.Generation,
            AppliedIndex = core.AppliedIndex,
            LastEntry = core.LastEntry,
            DurableIndex = core.DurableIndex,
            SnapshotIndex = core.Snapshot?.Last.Index ?? LogIndex.Zero,
            Membership = core.Membership,
            Incarnation = core.Incarnation,
            Identity = core.Identity,
            IsLeaderLeaseValid = core.IsLeaderLeaseValid,
            IsReadOnly = node.Link.Status.IsReadOnly,
            HasLostJournal = core.HasLostJournal,
            SqliteVersion = node.Link.Status.SqliteVersion,
            BackedUpIndex = node.Link.Status.BackedUpIndex,
            Peers = [.. peers],
            Health = state,
            HealthReason = why,
            Faults = found.Faults,
            StoppedAt = StoppedAt(state),
            Entries = EntryCounter.Of(core),
            NeedsRestart = state == StreamHealth.Stalled && NeedsRestart,
            AwaitsRollout = node.Link.Status.AwaitsRollout
                && (state is StreamHealth.NoLeader or StreamHealth.CatchingUp || health.Serves(state)),
            IsChangingLeader = health.IsChangingLeader(state),
            FailureReason = state == StreamHealth.Failed ? why : null,
            IsReady = health.Serves(state) && !node.Link.Gate.IsShuttingDown && (core.Role != Role.Leader || core.IsReady),
            LastPeerActivity = node.Link.Status.LastPeerActivity,
            TimerLag = timerLag.Worst(node.Now),
            Queues = new QueueSizes
            {
                OpenRequests = node.Link.Gate.OpenRequests,
                WaitingForLeader = proposals.Leaderless,
                Forwarded = proposals.Forwarded.Count,
                Waiters = proposals.InLog,
                ApplyQueue = core.CountEntries(core.AppliedIndex, core.CommitIndex),
                JournalWrites = writes.Count,
                JournalBytes = writes.Bytes,
                JournalWriteTime = writes.AverageTime,
                Reads = reads.Count,
            },
        };
        node.Link.Status.Last = request.SoFar = features.Complete(request.SoFar);
        if (applying.HasEnded || applying.Migration?.Attempt is not null || node.Link.CurrentCall?.Duration > request.Deadline - node.Now)
        {
            request.TimeOut();
        }
        else
        {
            children.StateMachine.Tell(new CompleteStatus(request));
        }
    }

    /// <inheritdoc cref="StreamStatus.StoppedAt"/>
    private LogIndex? StoppedAt(StreamHealth state) => state switch
    {
        StreamHealth.Failed => applying.Suspect,
        StreamHealth.Stalled => node.Link.CurrentCall?.HungEntry,
        _ => null,
    };
}
