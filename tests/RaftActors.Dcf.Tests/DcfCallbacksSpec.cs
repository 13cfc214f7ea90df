using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>Callbacks that are not about entries, and what a node tells about others.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfCallbacksSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);
    private static readonly StreamId Two = new(2);

    private readonly DcfCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Log_lines_reach_the_application_and_say_that_a_log_in_memory_does_not_survive()
    {
        ConcurrentQueue<(LogLevel Level, string Message)> lines = new();
        Config inMemory = ConfigurationFactory.ParseString("akka.persistence.journal.plugin = akka.persistence.journal.inmem");
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path, Config = inMemory });
        node.RegisterLogOutput((level, _, message, _) => lines.Enqueue((level, message)));
        await node.StartAsync(1, _cluster.OneNode);
        await Poll.UntilAsync(
            () => lines.Any(l => l.Level == LogLevel.WarningLevel && l.Message.Contains("in memory", StringComparison.Ordinal)),
            what: "the warning has come");
        await Poll.UntilAsync(
            () => lines.Any(l => l.Level == LogLevel.InfoLevel && l.Message.Contains("first start", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Each_thread_is_prepared_once_before_it_calls_the_application()
    {
        ConcurrentQueue<int> prepared = new();
        ConcurrentQueue<int> unprepared = new();
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path });
        node.RegisterThreadMemctxInit(() => prepared.Enqueue(Environment.CurrentManagedThreadId));
        node.RegisterAfterWriter((_, _, _, _, _) => Check());
        node.RegisterStatusNotify((_, _) => Check());
        node.RegisterElectionNotify((_, _) => Check());
        await node.StartAsync(1, _cluster.OneNode);
        for (int i = 0; i < 50; i++)
        {
            Assert.True((await node.UniversalWriteAsync(One, "x"u8.ToArray())).IsCommitted);
        }

        Assert.NotEmpty(prepared);
        Assert.Equal(prepared.Distinct().Count(), prepared.Count);
        Assert.Empty(unprepared);

        void Check()
        {
            if (!prepared.Contains(Environment.CurrentManagedThreadId))
            {
                unprepared.Enqueue(Environment.CurrentManagedThreadId);
            }
        }
    }

    [Fact]
    public async Task The_node_named_LEADER_leads_and_roles_are_promotions_and_demotions()
    {
        string cluster = _cluster.Describe("FOLLOWER FOLLOWER LEADER");
        TestNode[] nodes = _cluster.CreateAll();
        await DcfCluster.StartAsync(nodes, cluster);
        await Poll.UntilAsync(() => nodes.All(n => n.Leaders.Any(l => !l.Leader.IsNone)), what: "everybody knows a leader");
        Assert.All(nodes, n => Assert.Equal((One, new NodeId(3)), n.Leaders.First(l => !l.Leader.IsNone)));
        DcfWriteResult written = await nodes[0].Dcf.UniversalWriteAsync(One, "x"u8.ToArray());
        Assert.True(written.IsCommitted, written.Reason);
        await Poll.UntilAsync(
            async () => await nodes[0].Dcf.GetNodeLastDiskIndexAsync(One, 2) >= written.Index, what: "the write is on the disk of node 2");
        Assert.Null(await nodes[0].Dcf.GetNodeLastDiskIndexAsync(One, 9));

        DcfAdminResult moved = await nodes[0].Dcf.PromoteLeaderAsync(One, 1, TimeSpan.FromSeconds(30));
        Assert.True(moved.Success, moved.Reason);
        await Poll.UntilAsync(() => !nodes[0].Roles.IsEmpty && nodes[2].Roles.Count == 2, what: "both are told");
        Assert.Equal([(One, Role.Leader)], nodes[0].Roles);
        Assert.Empty(nodes[1].Roles);
        Assert.Equal([(One, Role.Leader), (One, Role.Follower)], nodes[2].Roles);
    }

    [Fact]
    public async Task Passive_nodes_wait_while_the_leader_is_busy()
    {
        string cluster = _cluster.Describe("LEADER FOLLOWER PASSIVE");
        TestNode[] nodes = _cluster.CreateAll(more: "akka.loglevel = INFO");
        ConcurrentQueue<string> lines = new();
        nodes[0].Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));

        // No disk writes within a microsecond, so the leader is busy for as long as somebody writes.
        await nodes[0].Dcf.SetParamAsync("FLOW_CONTROL_DISK_RAWAIT_THRESHOLD", "1");
        await DcfCluster.StartAsync(nodes, cluster);
        await Poll.UntilAsync(
            async () => (await nodes[0].Dcf.UniversalWriteAsync(One, "x"u8.ToArray())).IsCommitted
                && lines.Any(l => l.Contains("passive node 3 is paused", StringComparison.Ordinal)),
            what: "the passive node is held back");
        DcfWriteResult held = await nodes[0].Dcf.UniversalWriteAsync(One, "held back"u8.ToArray());
        await Poll.UntilAsync(() => nodes[1].Committed.Any(c => c.Index == held.Index), what: "the follower has the write");
        Assert.DoesNotContain(nodes[2].Committed, c => c.Index == held.Index);

        await nodes[0].Dcf.SetParamAsync("FLOW_CONTROL_DISK_RAWAIT_THRESHOLD", "0");
        await Poll.UntilAsync(() => nodes[2].Committed.Any(c => c.Index == held.Index), what: "the passive node has it too");
    }

    [Fact]
    public async Task Passive_nodes_wait_while_many_writes_are_under_way()
    {
        string cluster = _cluster.Describe("LEADER PASSIVE");
        TestNode leader = _cluster.Create(1, more: "akka.loglevel = INFO");
        TestNode passive = _cluster.Create(2);
        ConcurrentQueue<string> lines = new();
        leader.Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));
        await leader.Dcf.SetParamAsync("FLOW_CONTROL_NET_QUEUE_MESSAGE_NUM_THRESHOLD", "1");
        await DcfCluster.StartAsync([leader, passive], cluster);

        Task held = Poll.UntilAsync(
            () => lines.Any(l => l.Contains("passive node 2 is paused", StringComparison.Ordinal)),
            what: "the passive node is held back");

        // Without a gap: the leader looks once a second, and could miss every burst.
        DcfWriteResult[] written = await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            DcfWriteResult result;
            do
            {
                result = await leader.Dcf.UniversalWriteAsync(One, "x"u8.ToArray());
            }
            while (!held.IsCompleted);
            return result;
        }));
        await held;
        Assert.Contains(lines, l => l.Contains("writes are in flight", StringComparison.Ordinal));
        LogIndex last = written.Max(w => w.Index);
        await Poll.UntilAsync(() => passive.Committed.Any(c => c.Index == last), what: "it gets the rest afterwards");
    }

    [Fact]
    public async Task With_manual_elections_the_node_named_LEADER_begins_and_later_who_led_last()
    {
        string cluster = _cluster.Describe("LEADER FOLLOWER");
        for (int start = 0; start < 2; start++)
        {
            TestNode[] nodes = _cluster.CreateAll(2);
            await Task.WhenAll(nodes.Select(n => n.Dcf.SetParamAsync("RUN_MODE", "1")));
            await DcfCluster.StartAsync(nodes, cluster);
            await Poll.UntilAsync(() => nodes[start].Roles.Contains((One, Role.Leader)), what: $"node {start + 1} leads");
            if (start == 0)
            {
                DcfAdminResult moved = await nodes[1].Dcf.PromoteLeaderAsync(One, 2, TimeSpan.FromSeconds(30));
                Assert.True(moved.Success, moved.Reason);
            }

            // The leader last: it hands over to whom it can.
            await _cluster.StopAsync(1);
            await _cluster.StopAsync(2);
        }
    }

    [Fact]
    public async Task The_data_of_a_stream_is_deleted_once_this_node_was_removed_from_it()
    {
        string cluster = _cluster.Describe("LEADER FOLLOWER", streams: 2);
        TestNode first = _cluster.Create(1);
        TestNode second = _cluster.Create(2);
        await DcfCluster.StartAsync([first, second], cluster);
        Assert.True((await first.Dcf.UniversalWriteAsync(One, "x"u8.ToArray())).IsCommitted);
        Assert.True((await first.Dcf.UniversalWriteAsync(Two, "y"u8.ToArray())).IsCommitted);
        InvalidOperationException kept = await Assert.ThrowsAsync<InvalidOperationException>(() => second.Dcf.DeleteStreamDataAsync(One));
        Assert.Contains("RemoveMemberAsync", kept.Message, StringComparison.Ordinal);

        DcfAdminResult removed = await first.Dcf.RemoveMemberAsync(One, 2);
        Assert.True(removed.Success, removed.Reason);
        await second.Dcf.DeleteStreamDataAsync(One);
        Assert.Equal([Two], second.Dcf.Streams);
        Assert.True((await second.Dcf.UniversalWriteAsync(Two, "z"u8.ToArray())).IsCommitted);
        await _cluster.StopAsync(2);

        TestNode again = _cluster.Create(2);
        await again.Dcf.StartAsync(2, cluster);
        Assert.Equal([Two], again.Dcf.Streams);
    }
}
