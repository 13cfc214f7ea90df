using RaftActors.Protocol.Tests.Driver;
using Xunit;

namespace RaftActors.Protocol.Tests.Membership;

/// <summary>Leaders replace members that return with an empty disk. Node 1 leads at first.</summary>
public sealed class DiskHealingSpec
{
    private static readonly NodeId Three = new(3);

    private readonly ListedNodes _nodes = new() { Options = o => o with { HealsEmptyDisks = true, FirstLeader = new NodeId(1) } };
    private StreamMembership _list = CoreDriver.Voters(1, 2, 3);

    private uint[] All => [.. _list.Members.Select(m => m.Id.Value)];

    [Theory]
    [InlineData(1, MemberKind.Voter)]
    [InlineData(3, MemberKind.Voter)]
    [InlineData(3, MemberKind.LogOnly)]
    [InlineData(3, MemberKind.Learner)]
    public void A_member_is_healed_again_and_again_with_its_attributes(uint id, MemberKind kind)
    {
        Found(new([.. _list.Members.Select(m => m.Id.Value == id ? m with { Kind = kind, Priority = -1, Group = 7 } : m)]));
        for (int i = 0; i < 3; i++)
        {
            Empty(id);
            MustHeal();
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_member_is_healed_although_the_leader_never_met_its_former_disk(bool isFilledFirst, bool leaderChanges)
    {
        EmptyNode3UnknownToTheLeader(isFilledFirst);
        if (leaderChanges)
        {
            _nodes.Run(until: () => _nodes[3].HasLostJournal);
            _nodes.Stop(1);
            _nodes.Run();
            _nodes.Start(_list, 1);
        }

        MustHeal();
        Assert.NotEqual(EntryId.Zero, _nodes[1].Membership.JoinedAt(Three));
    }

    [Fact]
    public void Without_healing_no_member_changes_its_record_of_a_disk()
    {
        _nodes.Options = o => o with { FirstLeader = new NodeId(1) };
        EmptyNode3UnknownToTheLeader(isFilledFirst: true);
        _nodes.Run();

        Assert.True(_nodes[3].HasLostJournal);
        Assert.All(All.Except([3u]), id => Assert.Single(_nodes.Disks[id].OfType<MemberMet>(), met => met.Member == Three));
    }

    [Fact]
    public void Nothing_is_healed_by_default()
    {
        _nodes.Options = o => o;
        Found(_list);
        Empty(3);
        _nodes.Run();

        Assert.Equal((true, LogIndex.Zero), (_nodes[3].HasLostJournal, _nodes[1].MembershipIndex));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_healing_survives_a_restart_of_all_after_each_entry(int entries, bool isCommitted)
    {
        HealNode3For(entries, isCommitted);
        _nodes.Stop(All);

        // A healing that has begun is finished without the setting.
        _nodes.Options = o => o with { HealsEmptyDisks = entries == 1 && !isCommitted };
        _nodes.Start(_list, All);
        MustHeal();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_member_that_loses_its_new_disk_too_gets_its_vote_back(int entries)
    {
        HealNode3For(entries);
        Empty(3);
        MustHeal();
    }

    [Theory]
    [InlineData(1, true, "voters 1,2")]
    [InlineData(2, true, "voters 1,2")]
    [InlineData(1, false, "voters 1,2 learners 3")]
    [InlineData(2, false, "voters 1,2 learners 3")]
    public void An_operator_overrules_a_healing(int entries, bool removes, string expected)
    {
        HealNode3For(entries);
        _nodes.Change(removes ? new MembershipChange.Remove(Three) : new MembershipChange.ChangeKind(Three, MemberKind.Learner), 1);
        Empty(3);
        _nodes.Run();

        Assert.Equal((expected, null), ($"{_nodes[1].Membership}", _nodes[1].HealingStatus));
    }

    [Fact]
    public void A_healing_survives_the_change_of_another_member()
    {
        HealNode3For(2);
        _nodes.Stop(3);
        _list = CoreDriver.Voters(1, 2, 3, 4);
        _nodes.Start(_list, 4);
        _nodes.Add(4, 1);
        Assert.Equal("node 3 lost its data, and healing waits: it does not answer", _nodes[1].HealingStatus);

        _nodes.Start(_list, 3);
        MustHeal();
    }

    [Fact]
    public void Healing_waits_for_a_voter_that_is_down()
    {
        Found(CoreDriver.Voters(1, 2, 3, 4, 5));
        _nodes.Stop(5);
        Empty(3);
        _nodes.Run();
        Assert.Equal("node 3 lost its data, and healing waits: node 5 does not answer", _nodes[1].HealingStatus);
        Assert.Equal(LogIndex.Zero, _nodes[1].MembershipIndex);

        _nodes.Start(_list, 5);
        MustHeal();
    }

    [Fact]
    public void Healing_waits_for_a_voter_with_a_full_disk()
    {
        Found(_list);
        _nodes.Step(2, new RaftInput.DiskSpaceChanged(DiskSpace.Exhausted));
        Empty(3);
        _nodes.Run();
        Assert.EndsWith("node 2 has a full disk", _nodes[1].HealingStatus, StringComparison.Ordinal);

        _nodes.Step(2, new RaftInput.DiskSpaceChanged(DiskSpace.Enough));
        MustHeal();
    }

    [Fact]
    public void Healing_waits_while_the_quorum_rule_needs_the_member()
    {
        Found(new([.. _list.Members.Select(m => m with { Group = (int)m.Id.Value })], default, new QuorumRule { RequiredGroups = [3] }));
        Empty(3);
        _nodes.Run();
        Assert.Contains("the required group 3 has no voter", _nodes[1].HealingStatus, StringComparison.Ordinal);

        _nodes.Change(new MembershipChange.ChangeQuorum(QuorumRule.Majority), 1);
        MustHeal();
    }

    [Fact]
    public void Two_of_five_are_healed_one_after_the_other()
    {
        Found(CoreDriver.Voters(1, 2, 3, 4, 5));
        for (int i = 0; i < 2; i++)
        {
            Empty(1, 3);
            MustHeal();
        }

        Assert.Equal(4, _nodes.Effects.Select(e => e.Effect).OfType<Effect.MembershipChanged>().Min(e => e.Membership.Voters.Length));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_of_three_elect_nobody_and_are_not_healed(bool wereHealedBefore)
    {
        Found(_list);
        foreach (uint id in wereHealedBefore ? All : [])
        {
            Empty(id);
            MustHeal();
        }

        LogIndex before = _nodes[1].MembershipIndex;
        Empty(2, 3);
        _nodes.Run();

        Assert.All(All, id => Assert.Equal((NodeId.None, id != 1), (_nodes[id].Leader, _nodes[id].HasLostJournal)));
        Assert.Equal(before, _nodes[1].MembershipIndex);
    }

    [Fact]
    public void A_second_loss_of_three_during_a_healing_needs_a_recovery_which_loses_nothing()
    {
        HealNode3For(2);
        Empty(2);
        _nodes.Stop(3);
        _nodes.Run();
        _nodes.Start(_list, 3);
        _nodes.Run();
        Assert.All(All, id => Assert.True(_nodes[id].Leader.IsNone));

        Recover();
    }

    [Fact]
    public void A_member_is_healed_after_two_forced_recoveries()
    {
        Found(_list);
        for (int i = 0; i < 2; i++)
        {
            Empty(2, 3);
            _nodes.Run();
            Recover();
        }

        Empty(3);
        MustHeal();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void The_last_founder_and_a_later_member_are_healed(uint id)
    {
        Found(_list);
        _list = CoreDriver.Voters(1, 4, 5);
        _nodes.Start(_list, 4, 5);
        _nodes.Change(new MembershipChange.Replace(_list.Members), 1);
        _nodes.Stop(2, 3);

        Empty(id);
        MustHeal();
    }

    [Fact]
    public void The_former_disk_is_refused()
    {
        List<RaftEvent> former = HealNode3For(3);
        _nodes.Stop(3);
        _nodes.Disks[3] = former;
        _nodes.Start(_list, 3);
        _nodes.Write("b", 1);

        Assert.Equal((true, "a"), (_nodes[3].HasLostJournal, _nodes.Values(3)));
        Assert.Contains("a disk that has been replaced", _nodes[1].HealingStatus, StringComparison.Ordinal);

        // A member that has never met the new disk knows it from the membership.
        _nodes.Stop(All);
        _nodes.Disks[2].RemoveAll(fact => fact is MemberMet met && met.Member == Three && met.Joined != EntryId.Zero);
        _nodes.Start(_list, 2, 3);
        _nodes.Run();
        Assert.True(_nodes[2].Leader.IsNone);
    }

    [Fact]
    public void A_member_takes_no_entries_before_it_has_stored_its_new_tenure()
    {
        HealNode3For(1);
        RaftCore leader = _nodes[1];
        AppendEntries append = new(leader.Term, 1, EntryId.Zero, LogIndex.Zero, [leader.BatchAt(new LogIndex(1))!]);

        _nodes.Step(3, new RaftInput.Received(new NodeId(1), append) { Identity = leader.Identity, Incarnation = leader.Incarnation });

        Assert.Equal(EntryId.Zero, _nodes[3].LastEntry);
    }

    [Fact]
    public void The_former_disk_gets_its_vote_back_if_it_returns_before_the_new_tenure()
    {
        List<RaftEvent> former = HealNode3For(1, isCommitted: false);
        _nodes.Stop(3);
        _nodes.Disks[3] = former;
        _nodes.Start(_list, 3);
        MustHeal();
    }

    private void Found(StreamMembership list)
    {
        _list = list;
        _nodes.Start(list, All);
        _nodes.Write("a", All);
    }

    private void Empty(params uint[] ids)
    {
        _nodes.Wipe(ids);
        _nodes.Start(_list, ids);
    }

    /// <summary>Node 1 leads and has met only the new disk of node 3. The other three know the former one.</summary>
    private void EmptyNode3UnknownToTheLeader(bool isFilledFirst)
    {
        Found(CoreDriver.Voters(1, 2, 3, 4, 5));
        _nodes.Stop(All);
        _nodes.Wipe(3);
        _nodes.Disks[1].RemoveAll(fact => fact is MemberMet met && met.Member == Three);
        _nodes.Cut = (from, to) => (from, to) is (not 1, not 1);
        _nodes.Start(_list, All);
        _nodes.Run(until: () => isFilledFirst ? _nodes.Values(3) == "a" : _nodes[1].Role == Role.Leader);
        Assert.Equal((Role.Leader, isFilledFirst ? "a" : ""), (_nodes[1].Role, _nodes.Values(3)));
        _nodes.Cut = (_, _) => false;

        // Followers rarely speak to each other. This is node 2's answer to an earlier question of node 3.
        RaftCore two = _nodes[2];
        Introduction answer = Acquaintance.Vouching(two, new(two.Term, 0, false, [.. _nodes.Disks[2].OfType<MemberMet>()]), default);
        _nodes.Step(3, new RaftInput.Received(new NodeId(2), answer) { Identity = two.Identity, Incarnation = two.Incarnation });
    }

    /// <summary>Runs until the leader has appended so many of the healing's three entries. Returns the disk that node 3 has lost.</summary>
    private List<RaftEvent> HealNode3For(int entries, bool isCommitted = true)
    {
        Found(_list);
        (RaftCore leader, List<RaftEvent> former) = (_nodes[1], _nodes.Disks[3]);
        LogIndex before = leader.LastEntry.Index;
        Empty(3);
        _nodes.Run(until: () => (isCommitted ? leader.CommitIndex : leader.DurableIndex) - before == entries);
        Assert.Equal(entries, leader.MembershipIndex - before);
        return former;
    }

    private void Recover()
    {
        _nodes.Step(1, new RaftInput.ForceRecovery(1, _list.Voters, []));
        MustHeal();
    }

    private void MustHeal()
    {
        _nodes.Run(30);
        Assert.All(All, id =>
        {
            Assert.Equal((false, null, "a"), (_nodes[id].IsJoining, _nodes[id].HealingStatus, _nodes.Values(id)));
            Assert.Equal<Member>(_list.Members, _nodes[id].Membership.Members);
        });
    }
}
