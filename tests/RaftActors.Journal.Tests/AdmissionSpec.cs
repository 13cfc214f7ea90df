using Akka.Actor;
using Akka.Configuration;
using RaftActors.Databases;
using RaftActors.Journal.Tests.Sqlite;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>The plain extension with its defaults: an empty log store is no proof that there is no data.</summary>
[Trait("Tier", "Quick")]
public sealed class AdmissionSpec : IAsyncLifetime
{
    private const string Orders = "name = orders";
    private const string Machine = "state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\"";

    private readonly InProcessCluster _cluster = new(1) { Journal = InProcessCluster.ProductDefaults };

    private string[] Records => Directory.GetFiles(_cluster.Folder.File("host1"), "*.txt", SearchOption.AllDirectories);

    private string Record => Assert.Single(Records);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_names_no_journal_must_keep_its_data(bool loadsPersistenceFirst)
    {
        // The folder is below the working directory, and the port is unique among the tests that share it.
        int id = _cluster.Port(1);
        try
        {
            Assert.True(await WriteOnceAsync() < await WriteOnceAsync());
            Assert.NotEmpty(Directory.GetFiles($"data/{id}/log", "*.wal"));
        }
        finally
        {
            TemporaryFolder.Delete($"data/{id}");
        }

        async Task<LogIndex> WriteOnceAsync()
        {
            string member = $"node-id = {id}, nodes.{id} = \"{_cluster.Address(1)}\"";
            ActorSystem system =
                _cluster.StartSystem(1, $"raft-actors {{ development = on, {member}, {Streams(Orders)} }}");
            if (loadsPersistenceFirst)
            {
                Akka.Persistence.Persistence.Instance.Apply(system);
            }

            return await WriteAndStopAsync(await RaftStreams.Get(system).GetStreamAsync("orders"));
        }
    }

    [Fact]
    public async Task A_journal_in_memory_must_be_used_if_it_is_named()
    {
        const string Memory = "akka.persistence.journal.plugin = akka.persistence.journal.inmem";

        Assert.Equal(await WriteAndStopAsync(await StartAsync(Memory)), await WriteAndStopAsync(await StartAsync(Memory)));
    }

    [Theory]
    [InlineData("raft-actors.journal.wal.directory")]
    [InlineData("raft-actors.snapshot-store.file.directory")]
    [InlineData("raft-actors.state-directory")]
    [InlineData("raft-actors.backup.directory")]
    public async Task A_relative_path_must_be_refused_outside_of_development(string key)
    {
        RaftConfigurationException refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAsync($"{key} = moving"));

        Assert.StartsWith(key, refusal.Key, StringComparison.Ordinal);
        Assert.Contains(Path.GetFullPath("moving"), refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(_cluster.DataOf(1), "log")));
    }

    [Fact]
    public async Task A_node_whose_data_is_gone_must_start_empty_only_when_it_is_told_to()
    {
        LogIndex first = await FoundAsync();
        TemporaryFolder.Delete(_cluster.DataOf(1));

        // The first of these starts leaves an empty log, which must not count as data.
        await MustNotServeAsync(await StartAsync(), "has had data in");
        await _cluster.StopAsync(1);
        RaftStream stream = await StartAsync();
        await MustNotServeAsync(stream, $"To start empty instead, delete {Record}");

        File.Delete(Record);
        await stream.UntilAsync(status => status.IsReady);
        Assert.Equal(first, await WriteAndStopAsync(stream));
    }

    [Fact]
    public async Task In_development_a_deleted_folder_must_mean_a_fresh_start()
    {
        const string Development = "raft-actors.development = on";
        LogIndex first = await WriteAndStopAsync(await StartAsync(Development));
        TemporaryFolder.Delete(_cluster.DataOf(1));

        Assert.Equal(first, await WriteAndStopAsync(await StartAsync(Development)));
    }

    [Fact]
    public async Task A_stream_that_was_deleted_on_purpose_must_be_founded_again()
    {
        LogIndex first = await FoundAsync();
        RaftStream stream = await StartAsync();
        RaftStreams node = RaftStreams.Get(_cluster.System(1));
        await node.StopStreamAsync(stream.Id);
        await node.DeleteDataAsync(stream.Id, stream.NodeId);
        await _cluster.StopAsync(1);

        Assert.Equal(first, await WriteAndStopAsync(await StartAsync()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_must_not_start_while_its_volume_is_not_mounted(bool hasOldDataBelow)
    {
        await FoundAsync();
        if (!hasOldDataBelow)
        {
            TemporaryFolder.Delete(_cluster.DataOf(1));
        }

        // A test may not mount, so the record is that of a volume which was mounted on the data folder.
        await File.WriteAllTextAsync(Record, $"RaftActors host record 1\n{_cluster.DataOf(1)}\n/data/log\nnode 1 at app@host1:4001\n");
        StreamStartException refusal = await Assert.ThrowsAsync<StreamStartException>(() => StartAsync());

        Assert.IsType<DatabaseUnusableException>(refusal.InnerException);
        Assert.Contains($"volume at {_cluster.DataOf(1)}, and nothing is mounted there", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(hasOldDataBelow, Directory.Exists(Path.Combine(_cluster.DataOf(1), "log")));
    }

    [Fact]
    public async Task The_record_must_name_the_mount_point_that_holds_the_data()
    {
        await FoundAsync();

        string[] lines = await File.ReadAllLinesAsync(Record);

        Assert.Equal("RaftActors host record 1", lines[0]);
        Assert.Contains(lines[1], Directory.GetLogicalDrives());
        Assert.Equal([Path.Combine(_cluster.DataOf(1), "log"), $"node 1 at app@{_cluster.Address(1)}"], lines[2..]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_path_must_not_hide_the_data_of_the_former_one(bool isOutOfSight)
    {
        await FoundAsync();
        if (isOutOfSight)
        {
            Directory.Move(_cluster.DataOf(1), _cluster.Folder.File("elsewhere"));
        }

        await MustNotServeAsync(await StartAsync(LogIn("release2")), $"has had data in {Path.Combine(_cluster.DataOf(1), "log")}");
    }

    [Fact]
    public async Task A_node_must_not_return_to_the_folder_that_its_data_was_copied_from()
    {
        await FoundAsync();
        string former = Record;
        File.SetLastWriteTimeUtc(former, DateTime.UnixEpoch);
        string copy = Directory.CreateDirectory(_cluster.Folder.File("copy")).FullName;
        foreach (string file in Directory.GetFiles(Path.Combine(_cluster.DataOf(1), "log")))
        {
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        }

        LogIndex latest = await WriteAndStopAsync(await StartAsync(LogIn("copy")));
        await Poll.UntilAsync(() => Records.Length == 2);
        StreamStartException refusal = await Assert.ThrowsAsync<StreamStartException>(() => StartAsync());
        Assert.Contains($"has run with {copy} since", refusal.Message, StringComparison.Ordinal);
        await _cluster.StopAsync(1);

        // Data that is moved back leaves no doubt.
        TemporaryFolder.Delete(Path.Combine(_cluster.DataOf(1), "log"));
        Directory.Move(copy, Path.Combine(_cluster.DataOf(1), "log"));
        Assert.True(latest < await WriteAndStopAsync(await StartAsync()));
    }

    [Fact]
    public async Task Another_log_store_must_not_hide_the_write_ahead_log()
    {
        await FoundAsync();
        Config sqlite = SqliteSpec.PluginsOf(_cluster.Folder.File("journal.db"), _cluster.Folder.File("snapshots"));

        await MustNotServeAsync(await StartAsync(sqlite), "holds a write-ahead log that it does not use");
    }

    [Fact]
    public async Task A_journal_in_memory_for_actors_must_not_take_the_place_of_the_write_ahead_log()
    {
        const string Memory = "akka.persistence.journal.plugin = akka.persistence.journal.inmem";
        LogIndex first = await FoundAsync();

        RaftConfigurationException refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAsync(Memory));
        Assert.Equal("raft-actors.journal.plugin", refusal.Key);
        await _cluster.StopAsync(1);

        Assert.True(first < await WriteAndStopAsync(await StartAsync($$"""
            {{Memory}}
            raft-actors.journal { plugin = raft-actors.journal.wal, snapshot-plugin = raft-actors.snapshot-store.file }
            """)));
    }

    [Fact]
    public async Task A_new_container_without_its_log_must_not_found_a_stream_beside_the_snapshots()
    {
        LogIndex first = await FoundAsync();
        RaftStream stream = await StartAsync();
        await stream.WriteAsync(new byte[1]);
        await stream.TakeSnapshotAsync();
        await _cluster.StopAsync(1);
        TemporaryFolder.Delete(_cluster.Folder.File("host1"));
        TemporaryFolder.Delete(Path.Combine(_cluster.DataOf(1), "log"));

        string snapshots = Path.Combine(_cluster.DataOf(1), "snapshots");
        await MustNotServeAsync(await StartAsync(), $"has had data in this stream, as {snapshots}");
        await _cluster.StopAsync(1);

        TemporaryFolder.Delete(snapshots);
        Assert.Equal(first, await WriteAndStopAsync(await StartAsync()));
    }

    [Theory]
    [InlineData("name = orders", "name = sales", "orders")]
    [InlineData("id = 1, name = sales", "id = 2, name = sales", "1")]
    [InlineData("name = orders", "name = sales", "all")]
    public async Task A_renamed_stream_must_wait_until_it_is_told_which_data_is_meant(string before, string after, string unused)
    {
        RaftStream original = await StartAsync($"raft-actors.{Streams(before)}");
        LogIndex first = await WriteAndStopAsync(original);

        await MustNotServeAsync(await StartAsync($"raft-actors.{Streams(after)}"), $"does not declare (IDs {original.Id})");
        await _cluster.StopAsync(1);

        Assert.True(first < await WriteAndStopAsync(await StartAsync($"raft-actors.{Streams($"id = {original.Id}, name = sales")}")));
        Assert.Equal(first, await WriteAndStopAsync(await StartAsync($"raft-actors {{ unused-streams = [{unused}], {Streams(after)} }}")));
    }

    [Fact]
    public async Task A_stream_that_is_added_before_the_others_must_be_founded()
    {
        LogIndex first = await FoundAsync();

        Assert.Equal(first, await WriteAndStopAsync(await StartAsync($"raft-actors.{Streams("name = sales", Orders)}")));
    }

    [Fact]
    public async Task A_restore_that_has_stayed_in_the_settings_must_not_fill_a_new_disk()
    {
        await FoundAsync();
        string file = _cluster.Folder.File("orders.backup");
        await (await StartAsync()).WriteAsync(new byte[1]);
        await RaftBackup.WriteAsync(_cluster.System(1), file);
        await _cluster.StopAsync(1);
        string restore = $$"""
            raft-actors.backup { restore-until = "2020-01-01T00:00:00Z", restore-from = {{TestHocon.Quote(file)}}, restore-as = production }
            """;
        await WriteAndStopAsync(await StartAsync(restore));

        TemporaryFolder.Delete(_cluster.DataOf(1));

        await MustNotServeAsync(await StartAsync(restore), "has had data in");
    }

    [Fact]
    public async Task New_nodes_must_wait_for_the_node_that_has_the_data()
    {
        await FoundAsync();
        string three = $"raft-actors.nodes {{ 2 = \"{_cluster.Address(2)}\", 3 = \"{_cluster.Address(3)}\" }}";
        RaftStream[] added = [await StartAsync(three, node: 2), await StartAsync(three, node: 3)];

        // Without the default, an election that an operator asks for makes a quorum found the stream at once.
        foreach (RaftStream member in added)
        {
            await MustNotServeAsync(member, "; node 1 has not answered");
            await member.TriggerElectionAsync();
        }

        await StartAsync(three);
        await Task.WhenAll(added.Select(member => MustNotServeAsync(member, "waits to be added")));
    }

    [Fact]
    public void A_port_beyond_loopback_must_need_a_secret_or_a_permission()
    {
        Config open = "akka.actor.provider = remote, akka.remote.dot-netty.tcp { hostname = \"0.0.0.0\", port = 0 }";

        Assert.Equal("Raft:Secret", Assert.Throws<RaftConfigurationException>(() => MemberSystem.Setup(open)).Key);
        Assert.NotNull(MemberSystem.Setup(open.WithFallback("akka.remote.dot-netty.tcp.ssl.allow-plaintext = on")));
        Assert.Equal("Raft:Secret", Assert.Throws<RaftConfigurationException>(() => RaftStreams.Get(_cluster.StartSystem(1, open))).Key);
    }

    private static string Streams(params string[] streams) =>
        $"streams = [{string.Join(", ", streams.Select(stream => $"{{ {stream}, {Machine} }}"))}]";

    private static async Task MustNotServeAsync(RaftStream member, string reason)
    {
        StreamStatus status = await member.UntilAsync(status => status.HealthReason?.Contains(reason, StringComparison.Ordinal) == true);

        Assert.Equal((false, EntryId.Zero), (status.IsReady, status.LastEntry));
    }

    private string LogIn(string folder) => $"raft-actors.journal.wal.directory = {TestHocon.Quote(_cluster.Folder.File(folder))}";

    /// <summary>Starts a node of production that names no journal, and returns its first stream.</summary>
    private Task<RaftStream> StartAsync(Config? changes = null, int node = 1)
    {
        Config config = $$"""
            raft-actors {
              development = off
              host-directory = {{TestHocon.Quote(_cluster.Folder.File($"host{node}"))}}
              journal.wal { directory = {{TestHocon.Quote(Path.Combine(_cluster.DataOf(node), "log"))}}, segment-size = 1m }
              snapshot-store.file.directory = {{TestHocon.Quote(Path.Combine(_cluster.DataOf(node), "snapshots"))}}
              node-id = {{node}}
              nodes.1 = "{{_cluster.Address(1)}}"
              {{Streams(Orders)}}
            }
            """;
        RaftStreams streams = RaftStreams.Get(_cluster.StartSystem(node, changes?.WithFallback(config) ?? config));
        return streams.GetStreamAsync(streams.Settings.Streams[0].Name!);
    }

    /// <summary>Runs node 1 for its first write, and until the host has its record.</summary>
    private async Task<LogIndex> FoundAsync()
    {
        LogIndex first = await WriteAndStopAsync(await StartAsync());
        await Poll.UntilAsync(() => Directory.Exists(_cluster.Folder.File("host1")) && Records.Length > 0);
        return first;
    }

    /// <summary>Returns the number of the write, which is the same again if the stream has started empty.</summary>
    private async Task<LogIndex> WriteAndStopAsync(RaftStream stream)
    {
        LogIndex index = (await stream.WriteAsync(new byte[1])).Index;
        await _cluster.StopAsync(1);
        return index;
    }
}
