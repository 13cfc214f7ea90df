using System.Text;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>What a node keeps when nobody says anything about journals.</summary>
[Trait("Tier", "Quick")]
public sealed class DcfStorageSpec : IAsyncLifetime
{
    private static readonly StreamId One = new(1);

    private readonly DcfCluster _cluster = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_data_path_is_all_that_is_needed_to_keep_what_was_acknowledged()
    {
        string cluster = _cluster.OneNode;
        LogIndex written;
        await using (Dcf first = new(new DcfOptions { DataPath = _cluster.Folder.Path }))
        {
            await first.StartAsync(1, cluster);
            DcfWriteResult result = await first.UniversalWriteAsync(One, "kept"u8.ToArray());
            Assert.True(result.IsCommitted, result.Reason);
            written = result.Index;
        }

        Assert.NotEmpty(Directory.GetFiles(Path.Combine(_cluster.Folder.Path, "1", "wal"), "*", SearchOption.AllDirectories));
        await using Dcf again = new(new DcfOptions { DataPath = _cluster.Folder.Path });
        await again.StartAsync(1, cluster);
        Assert.True((await again.UniversalWriteAsync(One, "more"u8.ToArray())).IsCommitted);
        CommittedEntryFound found = Assert.IsType<CommittedEntryFound>(await again.ReadAsync(One, written));
        Assert.Equal("kept", Encoding.UTF8.GetString(found.Data.Span));
    }

    [Fact]
    public async Task The_parameter_DATA_PATH_counts_as_a_data_path()
    {
        await using Dcf node = new();
        await node.SetParamAsync("DATA_PATH", _cluster.Folder.Path);
        await node.StartAsync(1, _cluster.OneNode);
        Assert.True((await node.UniversalWriteAsync(One, "kept"u8.ToArray())).IsCommitted);
        Assert.NotEmpty(Directory.GetFiles(Path.Combine(_cluster.Folder.Path, "1", "wal"), "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task A_journal_of_ones_own_stays_in_force()
    {
        Config own = ConfigurationFactory.ParseString("akka.persistence.journal.plugin = \"akka.persistence.journal.inmem\"");
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path, Config = own });
        await node.StartAsync(1, _cluster.OneNode);
        Assert.True((await node.UniversalWriteAsync(One, "in memory"u8.ToArray())).IsCommitted);
        Assert.False(Directory.Exists(Path.Combine(_cluster.Folder.Path, "1", "wal")));
    }

    [Fact]
    public async Task Metadata_of_the_last_release_opens_and_stays_readable_for_it()
    {
        const string Released = """
            {
            "format": 1,
            "node_id": 1,
            "crc32c": 492344717,
            "cluster": [
              { "stream_id": 1, "node_id": 1, "ip": "127.0.0.1", "port": 1711, "role": "LEADER" }
            ]
            }

            """;
        string file = DcfMetadata.FileOf(_cluster.Folder.Path, new NodeId(1));
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(file, Released);
        DcfMetadata opened = DcfMetadata.Load(_cluster.Folder.Path, new NodeId(1))!;
        Assert.Equal(1711, opened.Cluster.Nodes.Single().Port);
        Assert.Equal(opened.Folder, DcfMetadata.Load(_cluster.Folder.Path, new NodeId(1))!.Folder);

        using System.Text.Json.JsonDocument now = System.Text.Json.JsonDocument.Parse(await File.ReadAllBytesAsync(file));
        Assert.Equal(1, now.RootElement.GetProperty("format").GetInt32());
        Assert.Equal(492344717, now.RootElement.GetProperty("crc32c").GetInt64());
    }

    [Fact]
    public async Task Without_a_data_path_the_log_is_below_the_working_directory()
    {
        // Another ID may have left its data there.
        uint id = (uint)_cluster.Port(1);
        string cluster = $"1${id}$127.0.0.1${_cluster.Port(1)}$LEADER";
        try
        {
            LogIndex written;
            await using (Dcf first = new())
            {
                await first.StartAsync(id, cluster);
                written = (await first.UniversalWriteAsync(One, "kept"u8.ToArray())).Index;
            }

            await using Dcf again = new();
            await again.StartAsync(id, cluster);
            Assert.True((await again.UniversalWriteAsync(One, "more"u8.ToArray())).IsCommitted);
            Assert.Equal("kept"u8.ToArray(), Assert.IsType<CommittedEntryFound>(await again.ReadAsync(One, written)).Data.ToArray());
        }
        finally
        {
            TemporaryFolder.Delete(Path.Combine("data", $"{id}"));
        }
    }

    [Fact]
    public async Task Outside_of_development_a_data_path_is_required()
    {
        await using Dcf node = new(new DcfOptions { Config = ConfigurationFactory.ParseString("raft-actors.development = off") });

        Exception refusal = await Assert.ThrowsAsync<DcfConfigurationException>(() => node.StartAsync(1, _cluster.OneNode));

        Assert.Matches("DATA_PATH.*must be an absolute path", refusal.Message);
    }

    [Fact]
    public async Task Beyond_loopback_a_node_needs_a_secret_or_certificates()
    {
        await using Dcf node = new(new DcfOptions { DataPath = _cluster.Folder.Path });

        Exception refusal =
            await Assert.ThrowsAsync<RaftConfigurationException>(() => node.StartAsync(1, $"1$1$192.0.2.1${_cluster.Port(1)}$LEADER"));

        Assert.Contains("would listen on 192.0.2.1 in plaintext", refusal.Message, StringComparison.Ordinal);
    }
}
