using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Membership;

/// <summary>The founding membership is stored data: no edit of a member list loses a write or mixes two histories.</summary>
[Trait("Tier", "Quick")]
public sealed class FoundingSpec
{
    private static readonly uint[] Three = [1, 2, 3];
    private readonly ListedNodes _nodes = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Two_of_three_must_found_and_store_the_membership_before_any_vote(bool preVote)
    {
        _nodes.Options = o => o with { PreVote = preVote };
        Found("a", Three, 1, 2);
        _nodes.Start(Three, 3);
        _nodes.Run();
        Assert.All(Three, id =>
        {
            Assert.Equal("a", _nodes.Values(id));
            Assert.Contains(_nodes.Disks[id].TakeWhile(e => e is not TermState), e => e is IncarnationTaken { Founding.IsExact: true });
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Empty_nodes_must_wait_to_be_added_to_a_stream_that_a_listed_node_holds(bool preVote)
    {
        _nodes.Options = o => o with { PreVote = preVote };
        Found("a", [1], 1);
        _nodes.Start(Three, 2, 3);
        _nodes.Run();

        // They remember it while the holder is down.
        _nodes.Stop(1);
        _nodes.Start(Three, 2, 3);
        _nodes.Run();
        Assert.All([2u, 3u], id => Assert.Equal((true, Term.Zero), (_nodes[id].IsJoining, _nodes[id].Term)));

        _nodes.Start(Three, 1);
        _nodes.Write("b", 1);
        _nodes.Add(2, 1);
        _nodes.Add(3, 1);
        _nodes.Stop(1);
        _nodes.Write("c", 2, 3);
        Assert.Equal("a b c", _nodes.Values(3));
    }

    [Fact]
    public void Nodes_that_wait_for_all_founders_must_not_found_while_the_holder_is_down()
    {
        _nodes.Options = o => o with { WaitsForAllFounders = true };
        Found("a", [1], 1);
        _nodes.Stop(1);
        _nodes.Start(Three, 2, 3);
        _nodes.Step(2, new RaftInput.Campaign());
        _nodes.Run(60);
        Assert.Contains("node 1 has not answered", _nodes[2].WhyNotFounded, StringComparison.Ordinal);
        _nodes.Start(Three, 1);
        _nodes.Run();
        Assert.All([2u, 3u], id => Assert.True(_nodes[id].Founding!.Joins));
    }

    [Fact]
    public void Different_lists_must_found_nothing_until_they_are_corrected()
    {
        _nodes.Start([1, 2], 1);
        _nodes.Start(Three, 2);
        _nodes.Run();
        Assert.Contains("node 2 lists voters 1,2,3", _nodes[1].WhyNotFounded, StringComparison.Ordinal);
        _nodes.Start(Three, 1);
        _nodes.Write("a", 1, 2);
        Assert.Equal("a", _nodes.Values(2));
    }

    [Theory]
    [InlineData("alone")]
    [InlineData("kinds")]
    [InlineData("quorum")]
    [InlineData("join")]
    public void Edited_list_must_not_change_the_membership(string edit)
    {
        Found("a", Three, Three);
        _nodes.Stop(1, 2);
        StreamMembership list = edit switch
        {
            "alone" => Voters(3),
            "kinds" => Members((1, MemberKind.Learner), (2, MemberKind.Learner), (3, MemberKind.Voter)),
            "quorum" => new(Voters(Three).Members, default, new QuorumRule { Commit = 1, Election = 3 }),
            _ => StreamMembership.Empty,
        };
        _nodes.Start(list, 3);
        _nodes.Run();
        Assert.Equal(("voters 1,2,3", NodeId.None), (_nodes[3].Membership.ToString(), _nodes[3].Leader));
        _nodes.Start(Three, 1);
        _nodes.Write("b", 1, 3);
        Assert.Equal("a b", _nodes.Values(3));
    }

    [Theory]
    [InlineData(1u, 2u, 3u, 4u, 5u)]
    [InlineData]
    public void Late_founder_must_take_the_stored_membership_also_after_a_compaction(params uint[] list)
    {
        Found("a", Three, 1, 2);
        foreach (uint id in (uint[])[1, 2])
        {
            _nodes.Step(id, new RaftInput.SnapshotTaken(_nodes[id].DescribeSnapshot(_nodes[id].AppliedIndex)!));
            _nodes.Run(1);
            Assert.NotEqual(0, _nodes.Disks[id].RemoveAll(e => e is IncarnationTaken));
        }

        _nodes.Start(Three, 1, 2);
        _nodes.Start(list, 3);
        _nodes.Run();
        Assert.Equal(("voters 1,2,3", true), (_nodes[3].Membership.ToString(), _nodes[3].Founding!.IsExact));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Histories_founded_apart_must_report_each_other_and_keep_their_data(bool sameList, bool sameIdentity)
    {
        Found("old", sameList ? Three : [1], sameList ? Three : [1]);
        (List<RaftEvent> old, EntryId last) = (_nodes.Disks[1], _nodes[1].LastEntry);
        _nodes.Wipe(Three);
        Found("new", Three, sameList ? Three : [2, 3]);
        Assert.Equal(last, _nodes[2].LastEntry);
        _nodes.Disks[1] = [.. old.Select(e => sameIdentity && e is TermState term ? term with { Identity = _nodes[2].Identity } : e)];
        _nodes.Start(Three, 1);
        _nodes.Write("more", 2, 3);

        Assert.Equal(["old", "new more", "new more"], Three.Select(_nodes.Values));
        Assert.All([1u, _nodes.Leader(2, 3)], id =>
        {
            Assert.Contains("separately founded", _nodes[id].DescribeConflicts(_nodes.Now), StringComparison.Ordinal);
            Assert.InRange(_nodes.Effects.Count(e => e.Node == id && e.Effect is Effect.StrangerRefused), 1, 2);
        });

        _nodes.Wipe(1);
        _nodes.Change(new MembershipChange.Remove(Node(1)), 2, 3);
        _nodes.Start(StreamMembership.Empty, 1);
        _nodes.Add(1, 2, 3);
        Assert.Equal("new more", _nodes.Values(1));
        Assert.All(Three, id => Assert.Null(_nodes[id].DescribeConflicts(_nodes.Now)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Holder_that_returns_at_any_step_of_a_second_founding_must_keep_its_data(bool sameList)
    {
        int apart = 0;
        for (int steps = 0; steps < 150; steps++)
        {
            ListedNodes nodes = new();
            uint[] list = sameList ? Three : [1];
            nodes.Start(list, list);
            nodes.Write("old", list);
            nodes.Stop(1);
            nodes.Wipe(2, 3);
            nodes.Start(Three, 2, 3);
            int left = steps;
            nodes.Run(until: () => left-- == 0);
            nodes.Start(Three, 1);
            nodes.Run();
            if (nodes[2].IsReady || nodes[3].IsReady)
            {
                apart++;
                nodes.Write("new", 2, 3);
                Assert.True(nodes[1].Identity.IsAnotherThan(nodes[2].Identity), $"after {steps} steps");
            }

            Assert.Equal("old", nodes.Values(1));
            Assert.Single(nodes.Disks[1].OfType<EntriesAppended>(), e => e.Batch.FirstIndex.Value == 1);
        }

        Assert.InRange(apart, 1, 149);
    }

    [Fact]
    public void Emptied_majority_that_has_heard_of_the_stream_must_not_elect_itself()
    {
        Found("a", Three, Three);
        _nodes.Wipe(2, 3);
        _nodes.Start(Three, 2, 3);
        _nodes.Run();
        Assert.True(_nodes[2].HasLostJournal);
        _nodes.Stop(1);
        _nodes.Start(Three, 2, 3);
        _nodes.Run();
        Assert.All([2u, 3u], id => Assert.Equal(NodeId.None, _nodes[id].Leader));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Data_of_an_older_cluster_must_get_its_founding_record_and_an_identity(bool hadIdentity)
    {
        FoundWithOlderRelease(hadIdentity, Three);
        _nodes.Start(Three, Three);
        foreach (uint id in Three)
        {
            _nodes.Write($"{id}", Three);
            _nodes.Start(Three, id);
        }

        Assert.True(Assert.Single(Three.Select(id => _nodes[id].Identity).Distinct()).IsGiven);
        Assert.All(Three, id => Assert.Equal("a 1 2 3", _nodes.Values(id)));
        _nodes.Start([3], 3);
        Assert.Equal("voters 1,2,3", _nodes[3].Membership.ToString());
    }

    [Theory]
    [InlineData(new uint[] { 1 }, new uint[] { 1, 2, 3 }, "as the only voter")]
    [InlineData(new uint[] { 1, 2, 3 }, new uint[] { 1 }, "also knows the members 2,3")]
    public void List_that_is_edited_with_the_upgrade_must_be_refused(uint[] before, uint[] after, string evidence)
    {
        FoundWithOlderRelease(hadIdentity: true, before);
        Assert.Contains(evidence, Assert.Throws<ArgumentException>(() => _nodes.Start(after, 1)).Message, StringComparison.Ordinal);
        _nodes.Start(before, before);
        _nodes.Write("b", before);
        Assert.Equal("a b", _nodes.Values(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Empty_nodes_must_wait_for_a_holder_with_data_of_an_older_release(bool hadIdentity)
    {
        FoundWithOlderRelease(hadIdentity, [1]);
        _nodes.Start([1], 1);
        _nodes.Start(Three, 2, 3);
        _nodes.Run();
        Assert.All([2u, 3u], id => Assert.Equal(NodeId.None, _nodes[id].Leader));
        Assert.All([2u, 3u], id => Assert.True(_nodes[id].Founding!.Joins));
        _nodes.Add(2, 1);
        _nodes.Add(3, 1);
        Assert.Equal("a", _nodes.Values(3));
    }

    /// <summary>Leaves stopped nodes whose journals lack the founding record, as in 0.2.0, or the identity too, as in 0.1.0.</summary>
    private void FoundWithOlderRelease(bool hadIdentity, uint[] list)
    {
        Found("a", list, list);
        _nodes.Stop(list);
        foreach (uint id in list)
        {
            _nodes.Disks[id] = [.. _nodes.Disks[id].Select(AsOlder)];
        }

        RaftEvent AsOlder(RaftEvent fact) => fact switch
        {
            IncarnationTaken taken => taken with { Founding = null },
            TermState state when !hadIdentity => state with { Identity = default },
            EntriesAppended { Batch: { Identity.IsGiven: true } batch } when !hadIdentity =>
                new EntriesAppended(EntryBatch.Create(batch.Term, batch.FirstIndex, [new ProposedEntry(EntryKind.NoOp, default)])),
            _ => fact,
        };
    }

    private void Found(string value, uint[] list, params uint[] running)
    {
        _nodes.Start(list, running);
        _nodes.Write(value, running);
    }
}
