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
    public async Task Without_a_data_path_the_log_is_in_memory_and_the_node_says_so()
    {
        // Its metadata goes to the working directory, where another id may have been.
        uint id = (uint)Random.Shared.Next(1_000, int.MaxValue);
        string folder = Path.Combine("data", id.ToString(System.Globalization.CultureInfo.InvariantCulture));
        System.Collections.Concurrent.ConcurrentQueue<string> warnings = new();
        try
        {
            await using Dcf node = new();
            node.RegisterLogOutput((level, _, message, _) =>
            {
                if (level == Akka.Event.LogLevel.WarningLevel)
                {
                    warnings.Enqueue(message);
                }
            });
            await node.StartAsync(id, $"1${id}$127.0.0.1${_cluster.Port(1)}$LEADER");
            LogIndex last = LogIndex.Zero;
            for (int i = 0; i < 5; i++)
            {
                last = (await node.UniversalWriteAsync(One, "x"u8.ToArray())).Index;
            }

            DcfAdminResult truncated = await node.TruncateAsync(One, last);
            Assert.True(truncated.Success, truncated.Reason);
            Assert.IsNotType<CommittedEntryFound>(await node.ReadAsync(One, last.Previous));
            await Poll.UntilAsync(() => warnings.Any(w => w.Contains("memory", StringComparison.Ordinal)));
            string warning = Assert.Single(warnings, w => w.Contains("memory", StringComparison.Ordinal));
            Assert.Contains("DATA_PATH", warning, StringComparison.Ordinal);
            Assert.Equal(["metadata"], Directory.GetFileSystemEntries(folder).Select(Path.GetFileName));
        }
        finally
        {
            TemporaryFolder.Delete(folder);
        }
    }
}
