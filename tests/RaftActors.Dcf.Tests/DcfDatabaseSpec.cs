using System.Collections.Concurrent;
using System.Text;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>The calls that a database such as openGauss makes in its life as primary and as standby.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfDatabaseSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    // No test waits for these election timeouts, so only a transfer can give the stream its next leader.
    private readonly DcfCluster _cluster = new()
    {
        Settings = "raft-actors.stream-defaults { election-timeout-min = 10m, election-timeout-max = 11m, session-timeout = 1h }",
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Standbys_must_get_the_log_in_order_and_one_must_be_promoted_when_the_primary_stops()
    {
        TestNode primary = _cluster.Create(1, more: "raft-actors.stream-defaults.stop-timeout = 30s");
        TestNode[] standbys = [_cluster.Create(2), _cluster.Create(3)];
        await StartAsync([primary, .. standbys]);
        string[] records = [.. Enumerable.Range(0, 20).Select(i => $"record {i}")];

        LogIndex last = await WriteAsync(primary, records);

        Assert.True(await primary.Dcf.GetConsensusCommitIndexAsync(One) >= last);
        foreach (TestNode standby in standbys)
        {
            await Poll.UntilAsync(() => standby.Committed.Count == records.Length, what: $"node {standby.Id} has the log");
            Assert.Equal(records, standby.Committed.Select(entry => entry.Text));
            standby.Dcf.SetAppliedIndex(One, last);
        }

        await Poll.UntilAsync(() => primary.Dcf.GetClusterMinAppliedIndexAsync(One), least => least >= last);

        await _cluster.StopAsync(1);

        Assert.Equal([(One, Role.Leader), (One, Role.Follower)], primary.Roles);
        await Poll.UntilAsync(() => standbys.Any(standby => standby.Roles.Contains((One, Role.Leader))), what: "a standby is promoted");
    }

    [Fact]
    public async Task Standby_must_learn_who_leads_and_get_a_file_from_it_by_message()
    {
        TestNode[] nodes = _cluster.CreateAll();
        Dcf primary = nodes[0].Dcf;
        TestNode standby = nodes[1];
        primary.RegisterMsgProc((stream, source, _) => primary.SendMsg(stream, source, "max_connections = 200"u8.ToArray()));
        await StartAsync(nodes);

        (NodeId leader, string? address) = await standby.Dcf.QueryLeaderInfoAsync(One);
        standby.Dcf.SendMsg(One, leader, "send postgresql.conf"u8.ToArray());

        Assert.Equal(primary.NodeId, leader);
        Assert.EndsWith(_cluster.Address(1), address, StringComparison.Ordinal);
        await Poll.UntilAsync(() => !standby.Messages.IsEmpty, what: "the primary has answered");
        Assert.Equal([(One, leader, "max_connections = 200")], standby.Messages);
    }

    [Fact]
    public async Task Later_start_must_log_that_it_ignores_the_configuration()
    {
        await _cluster.Create(1).Dcf.StartAsync(1, _cluster.OneNode);
        await _cluster.StopAsync(1);
        ConcurrentQueue<string> lines = new();
        TestNode again = _cluster.Create(1, more: "akka.loglevel = INFO");
        again.Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));

        await again.Dcf.StartAsync(1, _cluster.OneNode);

        await Poll.UntilAsync(() => lines.Any(line => line.Contains("passed to StartAsync is ignored", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Read_of_a_truncated_entry_must_say_that_it_is_compacted()
    {
        TestNode node = _cluster.Create(1);
        await node.Dcf.StartAsync(1, _cluster.OneNode);
        await DcfCluster.LeaderAsync([node], One);
        LogIndex last = await WriteAsync(node, ["old", "kept"]);
        await Poll.UntilAsync(() => node.Written.Count == 2, what: "the application has both entries");

        DcfAdminResult truncated = await node.Dcf.TruncateAsync(One, last);

        Assert.True(truncated.Success, truncated.Reason);
        Assert.IsType<CommittedEntryFound>(await node.Dcf.ReadAsync(One, last));
        CommittedEntryUnavailable answer = Assert.IsType<CommittedEntryUnavailable>(await node.Dcf.ReadAsync(One, last.Previous));
        Assert.Contains("is compacted", answer.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Primary_that_uses_too_much_processor_time_must_pause_its_passive_node()
    {
        TestNode primary = _cluster.Create(1, more: "akka.loglevel = INFO");
        ConcurrentQueue<string> lines = new();
        primary.Dcf.RegisterLogOutput((_, _, message, _) => lines.Enqueue(message));
        await primary.Dcf.SetParamAsync("FLOW_CONTROL_CPU_THRESHOLD", "1");
        await DcfCluster.StartAsync([primary, _cluster.Create(2)], _cluster.Describe("LEADER PASSIVE"));

        await Poll.UntilAsync(() =>
        {
            Parallel.For(0, Environment.ProcessorCount, _ => Thread.SpinWait(200_000));
            return lines.Any(line => line.Contains("% of the processors", StringComparison.Ordinal));
        });

        Assert.Contains(lines, line => line.Contains("passive node 2 is paused", StringComparison.Ordinal));
    }

    private static async Task<LogIndex> WriteAsync(TestNode primary, string[] records)
    {
        LogIndex last = LogIndex.Zero;
        foreach (string record in records)
        {
            DcfWriteResult written = await primary.Dcf.WriteAsync(One, Encoding.UTF8.GetBytes(record));
            Assert.True(written.IsCommitted, written.Reason);
            last = written.Index;
        }

        return last;
    }

    /// <summary>Starts three nodes, and waits until the first leads and all are ready.</summary>
    private async Task StartAsync(TestNode[] nodes)
    {
        await DcfCluster.StartAsync(nodes, _cluster.ThreeNodes);
        await nodes[0].ElectAsync(One);
        Assert.Same(nodes[0], await DcfCluster.LeaderAsync(nodes, One));
    }
}
