namespace RaftActors.TestKit.Invariants;

/// <summary>
/// Whatever a leader takes for committed is on the disks of a commit quorum at that moment, in each required group too, and the newest committed entry of a
/// leader is of its own term (Raft paper sections 5.3 and 5.4.2).
/// </summary>
internal sealed class CommitsAreDurableAtAQuorum : IClusterInvariant
{
    private readonly Dictionary<NodeId, (int Run, LogIndex Commit, LogIndex Membership)> _seen = [];
    private ClusterImage? _cluster;

    /// <inheritdoc/>
    public void OnStepped(MemberImage member)
    {
        RaftCore core = member.Core!;
        (int run, LogIndex seen, LogIndex change) = _seen.GetValueOrDefault(member.Id);
        _seen[member.Id] = (member.Run, core.CommitIndex, core.MembershipIndex);
        if (run == member.Run && core.CommitIndex == seen)
        {
            return;
        }

        if (!member.IsLeader || core.CommitIndex == LogIndex.Zero)
        {
            return;
        }

        _cluster ??= member.Cluster;
        Term term = core.TermAt(core.CommitIndex)!.Value;
        if (term != core.Term && core.CommitIndex > seen)
        {
            throw new InvariantBrokenException($"leader {member.Id} of term {core.Term} committed entry {term}:{core.CommitIndex} of an earlier term by counting");
        }

        // The step that committed may also have appended the next membership; the commit was one of the former.
        StreamMembership now = core.Membership;
        StreamMembership before = core.MembershipAt(core.MembershipIndex.Previous);
        if (!IsHeldByQuorum(now, core.CommitIndex) && !(core.MembershipIndex > core.CommitIndex && IsHeldByQuorum(before, core.CommitIndex)))
        {
            throw new InvariantBrokenException($"leader {member.Id} committed {term}:{core.CommitIndex}; no quorum of {string.Join(',', now.Voters)} / {string.Join(',', now.OutgoingVoters)} has it on disk");
        }

        // The next membership may be appended only because its predecessor is committed, so its quorum does not count for that.
        bool hasCommittedChange = run == member.Run && seen < change && change <= core.CommitIndex && core.TermAt(change) == term;
        if (hasCommittedChange && !IsHeldByQuorum(core.MembershipAt(change), change))
        {
            throw new InvariantBrokenException($"leader {member.Id} committed the membership {term}:{change} without a quorum of it");
        }

        bool IsHeldByQuorum(StreamMembership membership, LogIndex index) => Holds(membership.Members, membership.Quorum, index)
            && (!membership.IsJoint || Holds(membership.Outgoing, membership.OutgoingQuorum, index));

        bool Holds(IEnumerable<Member> members, QuorumRule rule, LogIndex index)
        {
            Member[] voters = [.. members.Where(m => m.Kind != MemberKind.Learner)];
            Member[] holders = [.. voters.Where(m => _cluster[m.Id.Value].HoldsOrHeld(index, term))];
            int needed = rule.Commit == 0 ? (voters.Length / 2) + 1 : rule.Commit;
            return holders.Length >= needed && rule.RequiredGroups.All(group => holders.Any(m => m.Group == group));
        }
    }
}
