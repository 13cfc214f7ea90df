using System.Text;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>DCF's parameters by name, shortening the log, and an application that keeps its applied index.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfParamsSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new(inFiles: false);
    private readonly string _folder;

    public DcfParamsSpec() => _folder = Directory.CreateDirectory(_cluster.Folder.File("data")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("ELECTION_TIMEOUT", "999")]
    [InlineData("ELECTION_TIMEOUT", "soon")]
    [InlineData("ELECTION_TIMEOUT", "0")]
    [InlineData("LOG_FILE_PERMISSION", "644")]
    [InlineData("RUN_MODE", "3")]
    [InlineData("RUN_MODE", "-1")]
    [InlineData("LOG_LEVEL", "LOUD")]
    [InlineData("LOG_LEVEL", "")]
    [InlineData("DN_FLOW_CONTROL_RPO", "-1")]
    [InlineData("FLOW_CONTROL_CPU_THRESHOLD", "101")]
    [InlineData("SSL_CERT_NOTIFY_TIME", "6")]
    [InlineData("MAJORITY_GROUPS", "1,1")]
    [InlineData("MAJORITY_GROUPS", "0")]
    [InlineData("COMPRESS_ALGORITHM", "3")]
    [InlineData("DATA_PATH", " ")]
    public async Task A_value_out_of_range_is_refused_with_what_is_allowed(string name, string value)
    {
        await using Dcf node = new();
        string before = await node.GetParamAsync(name);
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.SetParamAsync(name, value));
        Assert.StartsWith($"{name} is \"{value}\". Allowed: ", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, await node.GetParamAsync(name));
    }

    [Fact]
    public async Task A_node_runs_with_its_parameters_and_takes_others_while_it_runs()
    {
        await using Dcf node = new(new DcfOptions { Config = Settings("journal.db") });
        await node.SetParamAsync("DATA_PATH", _folder);
        await node.SetParamAsync("ELECTION_TIMEOUT", "1500");
        await node.SetParamAsync("DN_FLOW_CONTROL_RTO", "9");
        await node.StartAsync(1, _cluster.OneNode);

        // Only a leader judges what the members are to be, and from here on it would not be elected by itself.
        await UntilLeaderAsync(node);
        Assert.True(File.Exists(Path.Combine(_folder, "1", "metadata", "cluster.json")));
        Akka.Configuration.Config inForce = node.System.Settings.Config;
        Assert.Equal(TimeSpan.FromMilliseconds(1500), inForce.GetTimeSpan("raft-actors.stream-defaults.election-timeout-min"));
        Assert.Equal(TimeSpan.FromMilliseconds(150), inForce.GetTimeSpan("raft-actors.stream-defaults.heartbeat-interval"));
        Assert.Equal(("150", "0", "9"), (await node.GetParamAsync("HEARTBEAT_INTERVAL"), await node.GetParamAsync("RUN_MODE"), await node.GetParamAsync("DN_FLOW_CONTROL_RTO")));

        await node.SetParamAsync("RUN_MODE", "1");
        await node.SetParamAsync("DN_FLOW_CONTROL_RTO", "3");
        await node.SetParamAsync("LOG_LEVEL", "RUN_ERR");
        await node.SetParamAsync("ELECTION_TIMEOUT", "1800");
        Assert.Equal("1800", await node.GetParamAsync("ELECTION_TIMEOUT"));
        Assert.Equal(("1", "3", "RUN_ERR"), (await node.GetParamAsync("RUN_MODE"), await node.GetParamAsync("DN_FLOW_CONTROL_RTO"), await node.GetParamAsync("LOG_LEVEL")));
        Assert.Equal(new RaftTuning { ManualElection = true, PaceApplyTime = TimeSpan.FromSeconds(3), ElectionTimeoutMin = TimeSpan.FromSeconds(1.8), ElectionTimeoutMax = TimeSpan.FromSeconds(3.6) }, node.GetStream(One).Tuning);
        await Assert.ThrowsAsync<ArgumentException>(() => node.GetStream(One).TuneAsync(new RaftTuning { PaceLagBytes = -1 }));
        Assert.Null(node.GetStream(One).Tuning.PaceLagBytes);
        DcfConfigurationException late = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.SetParamAsync("HEARTBEAT_INTERVAL", "200"));
        Assert.Contains("before the start", late.Message, StringComparison.Ordinal);
        DcfConfigurationException noSuchGroup = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.SetParamAsync("MAJORITY_GROUPS", "7"));
        Assert.Contains("7", noSuchGroup.Message, StringComparison.Ordinal);
        Assert.Equal("", await node.GetParamAsync("MAJORITY_GROUPS"));

        // That a member with this tuning never campaigns is shown in virtual time, in SingleNodeSpec.
        await node.DemoteFollowerAsync(One);
        Assert.Equal(Role.Follower, (await node.GetCurrentTermAndRoleAsync(One)).Role);
        await node.SetParamAsync("RUN_MODE", "0");
        await UntilLeaderAsync(node);
    }

    [Fact]
    public async Task A_size_of_data_files_needs_the_journal_that_has_them()
    {
        await using Dcf node = new(new DcfOptions { DataPath = _folder, Config = Settings("journal.db") });
        await node.SetParamAsync("DATA_FILE_SIZE", "64");
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.StartAsync(1, _cluster.OneNode));
        Assert.Contains("raft-actors.journal.wal", refused.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_folder));
    }

    [Fact]
    public async Task The_log_is_shortened_as_far_as_a_snapshot_covers_it()
    {
        await using Dcf node = CreateOnlyVoterWithSnapshots();
        await node.StartAsync(1, _cluster.OneNode);
        await UntilLeaderAsync(node);
        LogIndex last = await WriteAsync(node, 10);

        DcfAdminResult early = await node.TruncateAsync(One, last);
        Assert.False(early.Success);
        Assert.Contains("there is no snapshot", early.Reason, StringComparison.Ordinal);
        Assert.IsType<SnapshotCompleted>(await node.GetStream(One).TakeSnapshotAsync());
        Assert.IsType<CommittedEntryFound>(await node.ReadAsync(One, last));

        Assert.True((await node.TruncateAsync(One, last)).Success);
        Assert.IsType<CommittedEntryFound>(await node.ReadAsync(One, last));
        Assert.IsNotType<CommittedEntryFound>(await node.ReadAsync(One, last.Previous));
        Assert.False((await node.TruncateAsync(One, new LogIndex(last.Value + 2))).Success);
        Assert.True((await node.TruncateAsync(One, last.Next)).Success);
        await WriteAsync(node, 1);
    }

    [Fact]
    public async Task Callbacks_begin_behind_what_the_application_has_applied()
    {
        string json = _cluster.OneNode;
        TestNode first = _cluster.CreateOnlyVoter();
        await first.Dcf.StartAsync(1, json);
        await UntilLeaderAsync(first.Dcf);
        LogIndex last = await WriteAsync(first.Dcf, 10);
        await _cluster.StopAsync(1);

        TestNode second = _cluster.CreateOnlyVoter();
        second.Dcf.SetAppliedIndex(One, new LogIndex(last.Value - 3));
        await second.Dcf.StartAsync(1, json);
        await UntilLeaderAsync(second.Dcf);
        await WriteAsync(second.Dcf, 1);
        await Poll.UntilAsync(
            () => second.Written.Count + second.Committed.Count == 4,
            what: "what lay behind it and the new one are called back");
        Assert.Equal([.. Enumerable.Range(0, 3).Select(i => last.Value - 2 + i)], second.Committed.Select(c => c.Index.Value).Concat(second.Written.Select(w => w.Index.Value)).Where(i => i <= last.Value).Order());

        // On a node that runs it releases the log, as far as it was given to the application.
        second.Dcf.SetAppliedIndex(One, last);
        Assert.Throws<ArgumentOutOfRangeException>(() => second.Dcf.SetAppliedIndex(One, last + 100));
    }

    [Fact]
    public async Task An_applied_index_behind_the_end_of_the_log_is_refused()
    {
        TestNode node = _cluster.CreateOnlyVoter();
        node.Dcf.SetAppliedIndex(One, new LogIndex(5));
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.Dcf.StartAsync(1, _cluster.OneNode));
        Assert.Contains("ends at", refused.Message, StringComparison.Ordinal);
        Assert.Empty(node.Written);
    }

    [Fact]
    public async Task An_applied_index_is_refused_where_the_application_may_be_ahead_of_its_log()
    {
        Config ahead = ConfigurationFactory.ParseString("raft-actors.stream-defaults.apply-before-own-disk = on");
        await using Dcf node = new(new DcfOptions { DataPath = _folder, Config = ahead.WithFallback(Settings("journal.db", snapshots: false)) });
        node.SetAppliedIndex(One, new LogIndex(1));
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.StartAsync(1, _cluster.OneNode));
        Assert.Contains("apply-before-own-disk", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_applied_index_in_front_of_the_snapshot_is_refused()
    {
        string json = _cluster.OneNode;
        await using (Dcf first = CreateOnlyVoterWithSnapshots())
        {
            await first.StartAsync(1, json);
            await UntilLeaderAsync(first);
            await WriteAsync(first, 10);
            Assert.IsType<SnapshotCompleted>(await first.GetStream(One).TakeSnapshotAsync());
        }

        await using Dcf second = CreateOnlyVoterWithSnapshots();
        int called = 0;
        second.RegisterAfterWriter((_, _, _, _, _) => called++);
        second.RegisterConsensusNotify((_, _, _, _) => called++);
        second.SetAppliedIndex(One, new LogIndex(4));
        DcfConfigurationException refused = await Assert.ThrowsAsync<DcfConfigurationException>(() => second.StartAsync(1, json));
        Assert.Contains("would be missing", refused.Message, StringComparison.Ordinal);
        Assert.Equal(0, called);
    }

    private static async Task<LogIndex> WriteAsync(Dcf node, int count)
    {
        LogIndex last = LogIndex.Zero;
        for (int i = 0; i < count; i++)
        {
            DcfWriteResult written = await node.WriteAsync(One, Encoding.UTF8.GetBytes($"record {i}"));
            Assert.True(written.IsCommitted, written.Reason);
            last = written.Index;
        }

        return last;
    }

    private static Task UntilLeaderAsync(Dcf node) =>
        Poll.UntilAsync(
            async () => await node.GetStream(One).GetStatusAsync() is { Role: Role.Leader, IsReady: true },
            what: "the node leads");

    private Dcf CreateOnlyVoterWithSnapshots() => new(new DcfOptions
    {
        DataPath = _folder,
        Config = ConfigurationFactory.ParseString(DcfCluster.LongTimeouts).WithFallback(Settings("journal.db", snapshots: true)),
        StateMachine = _ => new ChainedHashStateMachine(),
    });

    private Akka.Configuration.Config Settings(string journal, bool snapshots = false) => ConfigurationFactory.ParseString($$"""
        akka.loglevel = WARNING
        # Writes wait for the SQL journal's first deletion, which compiles its queries: that takes seconds on a busy machine.
        raft-actors.stream-defaults.client-timeout = 30s
        akka.persistence.snapshot-store.plugin = "{{(snapshots ? "akka.persistence.snapshot-store.local" : "akka.persistence.no-snapshot-store")}}"
        akka.persistence.snapshot-store.local.dir = {{TestHocon.Quote(Path.Combine(_folder, "snapshots"))}}
        """).WithFallback(TestNode.SqlJournal(_cluster.Folder.File(journal)));
}
