using Akka.Actor;
using Akka.Event;
using RaftActors.Features;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.FeatureHosting;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Announces changes of the role, the leader and the membership to the node's parts, the state machine and the event stream. Runs in the
/// node's actor.
/// </summary>
internal sealed class RoleChanges(
    INode node,
    RaftClock clock,
    EventStream events,
    NodeChildren children,
    NodePeers peers,
    FormerFollowers formerFollowers,
    NodeRequests requests,
    OperatorRequests operators,
    SessionTime sessionTime,
    Applying applying,
    MemberHealth health,
    FeatureHost features)
{
    /// <summary>
    /// The previous role change, kept only to find out what the next one changes; null before the first. The core is the authority on who
    /// leads, and the link publishes that for other threads.
    /// </summary>
    private Effect.RoleChanged? _lastRole;

    /// <summary>
    /// Announces that this member's role, term or known leader has changed: to the node's parts, other threads, the state machine and
    /// subscribers. Open requests learn of a lost leadership or a new leader, and are retried if a leader is known.
    /// </summary>
    public void OnRoleChanged(Effect.RoleChanged change)
    {
        bool hasLostLeadership = _lastRole is { Role: Role.Leader } last && (change.Role != Role.Leader || change.Term != last.Term);
        bool isNewLeader = change.Leader != (_lastRole?.Leader ?? NodeId.None);
        bool isRepetition = change.Role == _lastRole?.Role && change.Term == _lastRole.Term && change.Leader == _lastRole.Leader;
        if (!isRepetition)
        {
            peers.Heartbeats.OnChanged();
            features.Step(new RoleChanged());
        }

        if (hasLostLeadership)
        {
            formerFollowers.OnLeadershipLost(_lastRole!.Term);
        }

        _lastRole = change;
        UpdatePublishedStatus(change);
        AnnounceRole(change);
        if (hasLostLeadership)
        {
            children.Snapshots.Tell(StopTransfers.Instance);
            requests.OnLeadershipLost(change.Reason);
        }

        if (isNewLeader)
        {
            AnnounceLeader(change);
        }

        if (!change.Leader.IsNone)
        {
            requests.RetryLeaderless();
        }

        health.LogChange();
    }

    /// <summary>Announces a new membership to the features, the log and subscribers, and opens or retires channels to match it.</summary>
    public void OnMembershipChanged(Effect.MembershipChanged change)
    {
        features.Step(new MembershipChanged());
        LogLines.MembershipChanged(node.Log, node.Link.Id, node.Link.Self, change);
        ReportHealing(change);
        peers.Channels.Adopt(node.Core.Membership);
        node.Publish(new StreamMembershipChanged(node.Link.Id, node.Link.Self, change.Membership, change.Index));
        health.LogChange();
    }

    /// <summary>
    /// Updates what other threads can read about leadership: the first term that this member has led, the term that it leads now, and the
    /// last known leader. That leader stays published while none is known.
    /// </summary>
    private void UpdatePublishedStatus(Effect.RoleChanged change)
    {
        PublishedStatus status = node.Link.Status;
        bool leads = change.Role == Role.Leader;
        status.FirstLedTerm ??= leads ? change.Term : null;
        status.Leading.SetElected(leads ? change.Term : Term.Zero, events);

        bool isPublished = status.Leader is { } known && known.Leader == change.Leader && known.Term == change.Term;
        if (!change.Leader.IsNone && !isPublished)
        {
            status.Leader = new KnownLeader(change.Leader, node.Now, node.Core.Membership) { Term = change.Term, Date = clock.Date };
        }
    }

    /// <summary>
    /// Tells this member's role to the health, the operators' requests, the session clock, the log, the state machine and subscribers. The
    /// state machine also learns whether this leader is only a caretaker, which serves no clients and leads until another can take over.
    /// </summary>
    private void AnnounceRole(Effect.RoleChanged change)
    {
        health.NoteLeadership();
        operators.OnRoleChanged();
        sessionTime.OnRoleChanged(change.Role);
        LogLines.RoleChanged(node.Log, node.Link.Id, node.Link.Self, change);

        // A log-only member, or one whose state is unusable, leads only until it can transfer leadership.
        bool isCaretaker = change.Role == Role.Leader && (node.Core.IsCaretaker || applying.Failure is not null);
        children.StateMachine.Tell(new RoleNotice(change.Role, change.Term, change.Leader, change.Reason, isCaretaker));
        node.Publish(new StreamRoleChanged(node.Link.Id, node.Link.Self, change.Role, change.Term, change.Leader, change.Reason));
    }

    /// <summary>
    /// Tells the health, subscribers and open requests that another member leads, or none. The metric counts only changes to a known
    /// leader.
    /// </summary>
    private void AnnounceLeader(Effect.RoleChanged change)
    {
        health.OnNewLeader();
        node.Publish(new StreamLeaderChanged(node.Link.Id, node.Link.Self, change.Leader, change.Term));
        requests.OnNewLeader(change.Leader, change.Term);
        if (!change.Leader.IsNone)
        {
            RaftMeter.LeaderChanged(node.Link);
        }
    }

    /// <summary>
    /// Logs that a membership change begins or ends a healing, in which the leader readmits a member that has lost its disk. Every member
    /// reports it, so that the alert survives a restart of the leader.
    /// </summary>
    private void ReportHealing(Effect.MembershipChanged change)
    {
        // A member that catches up also receives healings from before it joined. Those are not reported.
        if (node.Core.IsJoining || change.Index <= node.Core.Membership.JoinedAt(node.Link.Self).Index)
        {
            return;
        }

        switch (node.Core.MembershipAt(change.Index.Previous).Healing, change.Membership.Healing)
        {
            case (null, { } member):
                HealingLogLines.Began(node.Log, node.Link.Id, node.Link.Self, member.Id);
                RaftMeter.HealingBegan(node.Link);
                break;
            case ({ } member, null):
                HealingLogLines.Ended(node.Log, node.Link.Id, node.Link.Self, member.Id, change.Membership);
                break;
        }
    }
}
