using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>A membership change that an operator requests. The leader carries it out in safe steps (thesis chapter 4).</summary>
public abstract record MembershipChange
{
    private protected MembershipChange()
    {
    }

    /// <summary>
    /// The new quorum rule; null to keep the current one. When the rule does not fit the members after the change, the change is refused.
    /// </summary>
    public QuorumRule? Quorum { get; init; }

    /// <summary>
    /// Adds a member, or gives an existing one this kind, address and priority. A new voter first catches up as a learner.
    /// </summary>
    /// <param name="Member">The member with its new properties.</param>
    public sealed record Add(Member Member) : MembershipChange;

    /// <summary>Removes a member, the leader itself included; or withdraws one that is being added and does not catch up.</summary>
    /// <param name="Id">The member.</param>
    public sealed record Remove(NodeId Id) : MembershipChange;

    /// <summary>Gives an existing member another kind: promotes a learner, demotes a voter.</summary>
    /// <param name="Id">The member.</param>
    /// <param name="Kind">Its new kind.</param>
    /// <param name="Priority">Its new priority; null to keep it.</param>
    /// <param name="Group">Its new group; null to keep it.</param>
    public sealed record ChangeKind(NodeId Id, MemberKind Kind, int? Priority = null, int? Group = null) : MembershipChange;

    /// <summary>
    /// Changes the quorum rule (<see cref="MembershipChange.Quorum"/>) and keeps the members. The only change that is possible while a
    /// required group does not answer: a rule that no longer requires it is committed by the new rule.
    /// </summary>
    public sealed record ChangeQuorum : MembershipChange
    {
        /// <summary>Creates the change.</summary>
        /// <param name="rule">The new quorum rule.</param>
        public ChangeQuorum(QuorumRule rule)
        {
            ArgumentNullException.ThrowIfNull(rule);
            Quorum = rule;
        }
    }

    /// <summary>Replaces the whole membership, by joint consensus when more than one vote changes (thesis section 4.3).</summary>
    /// <param name="Members">All members of the new membership.</param>
    public sealed record Replace(ImmutableArray<Member> Members) : MembershipChange;
}

/// <summary>Why a membership change did not happen. The numbers are part of the wire format.</summary>
public enum ChangeRefusal : byte
{
    /// <summary>This member does not lead.</summary>
    NotLeader = 0,

    /// <summary>The leader has not committed an entry of its own term yet (thesis section 4.1, and the correction of 2015); try again in a moment.</summary>
    NotReady = 1,

    /// <summary>Another change is in progress: one at a time (thesis section 4.1).</summary>
    Busy = 2,

    /// <summary>The change is invalid.</summary>
    Invalid = 3,

    /// <summary>A new voter did not catch up within the allowed time or rounds, and was removed again (thesis section 4.2.1).</summary>
    DidNotCatchUp = 4,

    /// <summary>The operator removed the new member before it had caught up.</summary>
    Withdrawn = 5,

    /// <summary>The leader lost leadership meanwhile: the change may or may not take place.</summary>
    LeadershipLost = 6,

    /// <summary>The leader is transferring leadership.</summary>
    Transferring = 7,
}
