using System.Globalization;
using KvServer.Client;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests;

/// <summary>What a node could live in, it can start in: large values behind a small state must not all be in memory at a start.</summary>
[Trait("Tier", "Extended")]
public sealed class RestartMemorySpec(ITestOutputHelper output)
{
    private const long HeapLimit = 300 << 20;
    private const int Keys = 30;
    private const int Writes = 500;
    private const int ValueBytes = 1 << 20;

    [Fact]
    public Task Node_that_wrote_large_values_starts_again_within_the_heap_that_it_had() => RunAsync(writeAheadLog: true);

    [Fact]
    public Task The_same_holds_with_the_SQL_journal() => RunAsync(writeAheadLog: false);

    private async Task RunAsync(bool writeAheadLog)
    {
        string files = Directory.CreateTempSubdirectory("kv-wal-").FullName;
        try
        {
            await WriteKillAndStart(writeAheadLog ? WriteAheadLogIn(files) : string.Empty, files);
        }
        finally
        {
            Directory.Delete(files, recursive: true);
        }
    }

    private static string WriteAheadLogIn(string folder) => $$"""
        raft-actors {
          journal { plugin = raft-actors.journal.wal, snapshot-plugin = raft-actors.snapshot-store.file }
          journal.wal { directory = {{TestHocon.Quote($"{folder}/wal")}}, spare-segments = 1 }
          snapshot-store.file.directory = {{TestHocon.Quote($"{folder}/snapshots")}}
        }
        """;

    private async Task WriteKillAndStart(string settings, string files)
    {
        await using TestCluster cluster = TestCluster.Prepare(1, settings, HeapLimit);
        await cluster.Nodes.StartAllAsync(TestCluster.Patience);
        await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);
        await using (RespClient client = await cluster.ConnectAsync(1))
        {
            for (int i = 0; i < Writes; i++)
            {
                Assert.Equal("OK", (await client.SendAsync("SET", Key(i), Value(i))).Text);
            }
        }

        await cluster.Nodes.KillAsync(1);
        long bytes = new[] { cluster.Folder, files }
            .SelectMany(f => new DirectoryInfo(f).EnumerateFiles("*", SearchOption.AllDirectories))
            .Sum(file => file.Length);
        output.WriteLine($"{bytes >> 20} MiB on disk");

        await cluster.Nodes.StartAsync(1, TestCluster.Patience);
        await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);
        await using RespClient again = await cluster.ConnectAsync(1);
        for (int i = Writes - Keys; i < Writes; i++)
        {
            Assert.Equal(Value(i), (await again.AcknowledgedAsync("GET", Key(i))).Text);
        }

        Assert.True(bytes < Writes * (long)ValueBytes, $"{bytes} bytes are on disk for a state of {Keys * ValueBytes}.");
    }

    private static string Key(int write) => string.Create(CultureInfo.InvariantCulture, $"key{write % Keys}");

    private static string Value(int write) =>
        write.ToString("d8", CultureInfo.InvariantCulture) + new string((char)('a' + (write % 26)), ValueBytes - 8);
}
