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

/// <summary>Tells the parts of a node, its state machine and the actor system who leads and who belongs to the stream.</summary>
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
    // Only to tell what has changed. The core knows who leads, and the link publishes it for other threads.
    private Effect.RoleChanged? _lastRole;

    public void OnRoleChanged(Effect.RoleChanged change)
    {
        bool lostTerm = _lastRole is { Role: Role.Leader } last && (change.Role != Role.Leader || change.Term != last.Term);
        bool isNewLeader = change.Leader != (_lastRole?.Leader ?? NodeId.None);
        if ((change.Role, change.Term, change.Leader) != (_lastRole?.Role, _lastRole?.Term, _lastRole?.Leader))
        {
            peers.Heartbeats.OnChanged();
            features.Step(new RoleChanged());
        }

        if (lostTerm)
        {
            formerFollowers.OnLeadershipLost(_lastRole!.Term);
        }

        _lastRole = change;
        node.Link.Status.FirstLedTerm ??= change.Role == Role.Leader ? change.Term : null;
        node.Link.Status.Leading.SetElected(change.Role == Role.Leader ? change.Term : Term.Zero, events);
        if (!change.Leader.IsNone && (change.Leader, change.Term) != (node.Link.Status.Leader?.Leader, node.Link.Status.Leader?.Term))
        {
            node.Link.Status.Leader =
                new KnownLeader(change.Leader, node.Now, node.Core.Membership) { Term = change.Term, Date = clock.Date };
        }

        health.NoteLeadership();
        operators.OnRoleChanged();
        sessionTime.OnRoleChanged(change.Role);
        LogLines.RoleChanged(node.Log, node.Link.Id, node.Link.Self, change);
        bool takesCare = change.Role == Role.Leader && (node.Core.IsCaretaker || applying.Failure is not null);
        children.StateMachine.Tell(new RoleNotice(change.Role, change.Term, change.Leader, change.Reason, takesCare));
        node.Publish(new StreamRoleChanged(node.Link.Id, node.Link.Self, change.Role, change.Term, change.Leader, change.Reason));
        if (lostTerm)
        {
            children.Snapshots.Tell(StopTransfers.Instance);
            requests.OnLeadershipLost(change.Reason);
        }

        if (isNewLeader)
        {
            health.OnNewLeader();
            node.Publish(new StreamLeaderChanged(node.Link.Id, node.Link.Self, change.Leader, change.Term));
            requests.OnNewLeader(change.Leader, change.Term);
        }

        if (!change.Leader.IsNone)
        {
            if (isNewLeader)
            {
                RaftMeter.LeaderChanged(node.Link);
            }

            requests.RetryLeaderless();
        }

        health.LogChange();
    }

    public void OnMembershipChanged(Effect.MembershipChanged change)
    {
        features.Step(new MembershipChanged());
        LogLines.MembershipChanged(node.Log, node.Link.Id, node.Link.Self, change);
        ReportHealing(change);
        peers.Channels.Adopt(node.Core.Membership);
        node.Publish(new StreamMembershipChanged(node.Link.Id, node.Link.Self, change.Membership, change.Index));
        health.LogChange();
    }

    /// <summary>Every member reports a healing, so that the alert survives a restart of the leader.</summary>
    private void ReportHealing(Effect.MembershipChanged change)
    {
        // A member that catches up also receives healings from before its time.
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
