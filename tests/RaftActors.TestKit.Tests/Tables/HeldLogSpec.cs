using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A held position is readable through every member, whatever has happened to that member.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldLogSpec
{
    private readonly List<string> _lines = [];

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Position_must_outlive_every_founder_and_be_given_up_when_its_reader_moves()
    {
        using LocalCluster cluster = Open(1, $"{NoReserve}, snapshot-block-bytes = 64KiB");
        Fill(cluster, 3);
        cluster.SnapshotAll();
        LogIndex held = await HoldAsync(cluster);
        foreach (NodeId founder in cluster.Members)
        {
            Fill(cluster, 10, padding: 30_000);
            cluster.SnapshotAll();
            NodeId successor = cluster.StartNode();
            Assert.IsType<MembershipCommitted>(cluster.AddMember(successor));
            Assert.IsType<LeadershipTransferred>(cluster.TransferLeadership(successor));
            Assert.IsType<MembershipCommitted>(cluster.RemoveMember(founder));
            cluster.Crash(founder);
        }

        for (int round = 0; round < 3; round++)
        {
            await AssertReadableAsync(cluster, held);
            Fill(cluster, 2);
            cluster.SnapshotAll();
            cluster.Redeploy(cluster.Running);
        }

        LogIndex moved = await HoldAsync(cluster);
        Fill(cluster, 2);
        cluster.SnapshotAll();
        await AssertReadableAsync(cluster, moved);
        Assert.Contains($"lowest position that is held is {moved}", (await CompactedAsync(cluster, cluster.Serving(), held)).Message);
    }

    [Theory]
    [InlineData("far behind")]
    [InlineData("lost its disk")]
    public async Task Member_that_needs_a_snapshot_must_get_a_position_before_every_snapshot_and_keep_it_over_a_rebuild(string fate)
    {
        using LocalCluster cluster = Open(2, "snapshot-reserved-entries = 12, snapshot-reserved-bytes = 1MiB");
        (NodeId leader, NodeId member) = (cluster.Serving(), cluster.Follower());
        cluster.Crash(member);
        Fill(cluster, 10);
        LogIndex held = cluster.Status(leader).AppliedIndex;
        _lines.Clear();
        Fill(cluster, 3);
        cluster.SnapshotAll();
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(leader).HoldLogAsync("outbox", held));
        Fill(cluster, 20);
        cluster.SnapshotAll();

        if (fate == "lost its disk")
        {
            Assert.IsType<MembershipCommitted>(cluster.RemoveMember(member));
            cluster.Wipe(member);
        }

        cluster.Restart(member);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(member));
        cluster.UntilAll(s => s.IsReady);
        await AssertReadableAsync(cluster, held);

        // The one has the commands in its log, the other in a snapshot.
        Fill(cluster, 20);
        cluster.Rebuild(member);
        cluster.UntilAll(s => s.IsReady);
        Fill(cluster, 1);
        cluster.SnapshotAll();
        Assert.IsType<LeadershipTransferred>(cluster.TransferLeadership(member));
        Fill(cluster, 1);
        cluster.Rebuild(leader);
        cluster.UntilAll(s => s.IsReady);
        await AssertReadableAsync(cluster, held);
    }

    [Fact]
    public async Task Commands_that_fit_neither_in_memory_nor_in_the_catch_up_timeout_must_be_sent_too()
    {
        const string Slow = "catch-up-timeout = 4s, snapshot-bytes-per-second = 2MiB";
        using LocalCluster cluster = Open(3, $"{NoReserve}, {Slow}, in-memory-tail-entries = 8, in-memory-tail-spare = 0", members: 1);
        Fill(cluster, 1);
        cluster.SnapshotAll();
        LogIndex held = await HoldAsync(cluster);
        string key = new('k', 900_000);
        for (int i = 0; i < 20; i++)
        {
            cluster.Do(new Forget($"{i}{key}"));
        }

        cluster.SnapshotAll();
        NodeId added = cluster.StartNode();
        cluster.BeginChangeMembership(One, new MembershipChange.Add(cluster.AsMember(added)));
        cluster.UntilAll(s => s.Membership.Voters.Contains(added));

        Assert.Equal(
            Enumerable.Range(0, 20).Select(i => new Forget($"{i}{key}")),
            (await cluster.FinishAsync(TakeAsync(cluster, added, held, 20))).Select(c => (Forget)c.Command));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_member_that_answers_must_be_waited_for_until_the_leader_begins_to_send(bool crashes)
    {
        const string Slow = "snapshot-block-bytes = 64KiB, snapshot-bytes-per-second = 256KiB, max-snapshot-transfers = 1";
        using LocalCluster cluster = Open(7, $"{NoReserve}, catch-up-timeout = 4s, {Slow}", members: 1);
        Fill(cluster, 1);
        cluster.SnapshotAll();
        LogIndex held = await HoldAsync(cluster);
        Fill(cluster, 25, padding: 65_000);
        cluster.SnapshotAll();
        Member learner = cluster.AsMember(cluster.StartNode()) with { Kind = MemberKind.Learner };
        cluster.Wait(cluster.BeginChangeMembership(One, new MembershipChange.Add(learner)));
        cluster.Pass(1);

        NodeId added = cluster.StartNode();
        cluster.BeginChangeMembership(One, new MembershipChange.Add(cluster.AsMember(added)));
        cluster.Pass(2);
        if (crashes)
        {
            cluster.Crash(added);
            cluster.Pass(6);
            Assert.Null(cluster.Status(One).Membership.Find(added));
        }
        else
        {
            cluster.UntilAll(s => s.Membership.Voters.Contains(added));
            await AssertReadableAsync(cluster, held);
        }
    }

    [Fact]
    public async Task Truncation_must_be_refused_beyond_a_held_position()
    {
        using LocalCluster cluster = Open(4, members: 1);
        Fill(cluster, 3);
        LogIndex held = await HoldAsync(cluster);
        Fill(cluster, 3);
        cluster.SnapshotAll();
        RaftStream stream = cluster.Typed<IDiaryCommand>(One).Stream;

        LogNotTruncated refused = Assert.IsType<LogNotTruncated>(await cluster.FinishAsync(stream.TruncateLogAsync(held + 3)));

        Assert.Contains("reader 'outbox'", refused.Reason);
        Assert.Equal(new LogTruncated(held.Next), await cluster.FinishAsync(stream.TruncateLogAsync(refused.Highest)));
        await AssertReadableAsync(cluster, held);
    }

    [Fact]
    public async Task Truncation_must_be_refused_by_a_member_that_has_lost_its_state()
    {
        using LocalCluster cluster = Open(4, NoReserve);
        Fill(cluster, 3);
        LogIndex held = await HoldAsync(cluster);
        Fill(cluster, 3);
        cluster.Pass(1);
        cluster.SnapshotAll();
        NodeId damaged = cluster.Follower();
        cluster.Crash(damaged);
        cluster.RotSnapshot(damaged);
        cluster.Isolate(damaged);
        cluster.Restart(damaged);
        cluster.Pass(5);

        TruncateAnswer answer = await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(damaged).Stream.TruncateLogAsync(held + 3));

        Assert.Contains("does not know what readers hold", Assert.IsType<LogNotTruncated>(answer).Reason);
        cluster.Heal();
        cluster.Pass(20);
        await AssertReadableAsync(cluster, held);
    }

    [Fact]
    public async Task Position_that_one_member_lacks_must_not_be_held()
    {
        using LocalCluster cluster = Open(5, NoReserve);
        Fill(cluster, 3);
        cluster.AssertAllAppliedEqual();
        NodeId compacted = cluster.Follower();
        cluster.TakeSnapshot(compacted);

        foreach (NodeId member in cluster.Members)
        {
            LogCompactedException e = await Assert.ThrowsAsync<LogCompactedException>(
                () => cluster.FinishAsync(cluster.Typed<IDiaryCommand>(member).HoldLogAsync("outbox", default)));
            Assert.Contains($"member {compacted} has only", e.Message);
            Assert.Equal(cluster.Status(compacted).SnapshotIndex, e.Earliest);
        }
    }

    [Fact]
    public async Task New_position_must_be_known_to_a_lagging_follower_that_compacts_at_once()
    {
        using LocalCluster cluster = Open(8, NoReserve);
        Fill(cluster, 2);
        NodeId follower = cluster.Follower();
        RaftStream<IDiaryCommand, object?> leader = cluster.Typed<IDiaryCommand>(cluster.Serving());
        await cluster.FinishAsync(leader.Stream.PauseReplicationAsync(follower, TimeSpan.FromMilliseconds(100)));

        await cluster.FinishAsync(leader.HoldLogAsync("outbox", default));

        cluster.TakeSnapshot(follower);
        await AssertReadableAsync(cluster, default);
    }

    [Fact]
    public async Task Reader_beyond_its_limit_must_be_told_so_by_old_and_new_members()
    {
        using LocalCluster cluster = Open(6, $"snapshot-reserved-for-readers = 8KiB, {NoReserve}", members: 1);
        Fill(cluster, 1);
        cluster.SnapshotAll();
        LogIndex held = await HoldAsync(cluster);
        Fill(cluster, 3);
        cluster.SnapshotAll();
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));
        await AssertReadableAsync(cluster, held);

        Fill(cluster, 10, padding: 1000);
        cluster.SnapshotAll();
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));

        foreach (NodeId member in cluster.Members)
        {
            string message = (await CompactedAsync(cluster, member, held)).Message;
            Assert.Contains("snapshot-reserved-for-readers", message);
            Assert.DoesNotContain("HoldLogAsync", message);
        }

        await Assert.ThrowsAsync<LogCompactedException>(
            () => cluster.FinishAsync(cluster.Typed<IDiaryCommand>(One).HoldLogAsync("outbox", held)));
    }

    private static Task<List<AppliedCommand<IDiaryCommand>>> TakeAsync(LocalCluster cluster, NodeId member, LogIndex after, int count) =>
        cluster.Typed<IDiaryCommand>(member).SubscribeAsync(after).Take(count).ToListAsync().AsTask();

    private static Task<LogCompactedException> CompactedAsync(LocalCluster cluster, NodeId member, LogIndex after) =>
        Assert.ThrowsAsync<LogCompactedException>(() => cluster.FinishAsync(TakeAsync(cluster, member, after, 1)));

    /// <summary>Holds the end of the log.</summary>
    private async Task<LogIndex> HoldAsync(LocalCluster cluster)
    {
        LogIndex end = cluster.Status(cluster.Serving()).AppliedIndex;
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(cluster.Serving()).HoldLogAsync("outbox", end));
        _lines.Clear();
        return end;
    }

    /// <summary>Each line is followed by a repetition and a rejected line.</summary>
    private void Fill(LocalCluster cluster, int count, int padding = 0)
    {
        NodeId leader = cluster.Serving();
        for (int i = 0; i < count; i++)
        {
            string key = $"line {cluster.Status(leader).LastEntry.Index}";
            _lines.Add(key + new string('x', padding));
            cluster.Propose<int>(leader, new IdempotentCommand(key, new Write(_lines[^1])));
            cluster.Propose<int>(leader, new IdempotentCommand(key, new Write(_lines[^1])));
            Assert.Throws<CommandRejectedException>(() => cluster.Propose(leader, new Write("no")));
        }
    }

    private async Task AssertReadableAsync(LocalCluster cluster, LogIndex held)
    {
        List<AppliedCommand<IDiaryCommand>>? first = null;
        foreach (NodeId member in cluster.Running)
        {
            List<AppliedCommand<IDiaryCommand>> all = await cluster.FinishAsync(TakeAsync(cluster, member, held, _lines.Count));
            Assert.Equal(_lines, all.Select(c => ((Write)c.Command).Text));
            Assert.Equal(first ??= all, all);
            Assert.Equal(all[1..], await cluster.FinishAsync(TakeAsync(cluster, member, all[0].Index, all.Count - 1)));
        }
    }
}
