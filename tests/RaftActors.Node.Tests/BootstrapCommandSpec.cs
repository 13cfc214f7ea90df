using System.Globalization;
using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors bootstrap</c> from outside: what it prepares, what it prints, and its exit codes.</summary>
public sealed class BootstrapCommandSpec(ITestOutputHelper log) : IDisposable
{
    private readonly ProcessGroup _nodes = new(log);

    public void Dispose() => _nodes.Dispose();

    [Theory]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task A_node_begins_with_the_state_of_the_file_and_is_prepared_only_once(string kind)
    {
        string config = Write(kind);
        string state = State(applied: 41, hash: 0x1234_5678_9abc_def0);
        (int code, string output, string errors) =
            await Tool.RunAsync("bootstrap", "--config", config, "--stream", "1", "--state", state, "--last-index", "100");
        Assert.True(code == ExitCode.Ok, output + errors);
        Assert.Contains("stream 1 is prepared on node 1: the log starts after entry 100", output, StringComparison.Ordinal);

        (code, _, errors) = await Tool.RunAsync("bootstrap", "--config", config, "--stream", "1", "--state", state, "--last-index", "100");
        Assert.Equal(ExitCode.Storage, code);
        Assert.Contains("its journal is not empty", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);

        TestProcess node = _nodes.StartNode(1, config);
        JsonElement status = default;
        await node.UntilAsync(async () =>
            await NodeStatus.AskAsync(_nodes.PortOf(1)) is { } answer && (status = answer).GetProperty("ready").GetBoolean());

        Assert.True(status.GetProperty("commit").GetInt64() > 100);
        Assert.Equal("123456789abcdef0", status.GetProperty("state_hash").GetString());
        (await node.TerminateAsync()).MustBe(ExitCode.Ok);
    }

    [Fact]
    public async Task Without_a_state_the_membership_is_prepared()
    {
        (int code, string output, string errors) =
            await Tool.RunAsync("bootstrap", "--config", Write("sqlite"), "--stream", "1");
        Assert.True(code == ExitCode.Ok, output + errors);
        Assert.Contains("the log begins with its membership", output, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("not-there", "cannot be read")]
    [InlineData("short", "must be what RaftActors.ChainedHashStateMachine")]
    [InlineData("long", "has more bytes than the machine reads")]
    [InlineData("folder", "cannot be read")]
    public async Task A_bad_file_is_one_line_and_nothing_is_written(string kind, string message)
    {
        string file = _nodes.Folder.File(kind);
        switch (kind)
        {
            case "short":
                await File.WriteAllBytesAsync(file, new byte[7]);
                break;
            case "long":
                await File.WriteAllBytesAsync(file, new byte[17]);
                break;
            case "folder":
                Directory.CreateDirectory(file);
                break;
        }

        string config = Write("sqlite");
        (int code, _, string errors) =
            await Tool.RunAsync("bootstrap", "--config", config, "--stream", "1", "--state", file, "--last-index", "5");
        Assert.True(code == ExitCode.Configuration, errors);
        Assert.Contains(message, errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
        (code, string output, errors) = await Tool.RunAsync("bootstrap", "--config", config, "--stream", "1");
        Assert.True(code == ExitCode.Ok, output + errors);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(ExitCode.Usage, "belong together", "--stream", "1", "--last-index", "5")]
    [InlineData(ExitCode.Usage, "belong together", "--stream", "1", "--state", "x")]
    [InlineData(ExitCode.Usage, "--stream")]
    [InlineData(ExitCode.Configuration, "there are 1", "--stream", "2")]
    [InlineData(ExitCode.Configuration, "raft-actors.nodes", "--stream", "1", "--node-id", "9")]
    public async Task What_cannot_be_meant_is_told(int expected, string message, params string[] arguments)
    {
        (int code, _, string errors) = await Tool.RunAsync(["bootstrap", "--config", Write("sqlite"), .. arguments]);
        Assert.True(code == expected, errors);
        Assert.Contains(message, errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("sqlite")]
    [InlineData("wal")]
    public async Task A_folder_that_cannot_be_written_is_told(string kind)
    {
        // A file where the folder should be: refused for every user, root too.
        await File.WriteAllTextAsync(_nodes.Folder.File("data"), "in the way");
        (int code, _, string errors) =
            await Tool.RunAsync("bootstrap", "--config", Write(kind), "--stream", "1", "--state", State(1, 2), "--last-index", "5");
        Assert.True(code == ExitCode.Storage, errors);
        Assert.Contains(_nodes.Folder.File("data"), errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_journal_in_memory_is_refused()
    {
        string config = _nodes.Folder.File("memory.conf");
        await File.WriteAllTextAsync(config, $"include {TestHocon.Quote(Path.Combine(Repository.Root, "config", "in-memory.conf"))}");
        (int code, _, string errors) = await Tool.RunAsync("bootstrap", "--config", config, "--stream", "1");
        Assert.Equal(ExitCode.Configuration, code);
        Assert.Contains("in memory", errors, StringComparison.Ordinal);
    }

    private string State(long applied, ulong hash)
    {
        string file = _nodes.Folder.File("state.bin");
        File.WriteAllBytes(file, [.. BitConverter.GetBytes(hash), .. BitConverter.GetBytes(applied)]);
        return file;
    }

    private string Write(string kind)
    {
        int port = _nodes.PortOf(1);
        string journal = kind == "wal"
            ? string.Create(CultureInfo.InvariantCulture, $$"""
                akka.persistence.journal.plugin = "raft-actors.journal.wal"
                akka.persistence.snapshot-store.plugin = "raft-actors.snapshot-store.file"
                raft-actors.journal.wal.directory = {{TestHocon.Quote(_nodes.Folder.File("data/journal"))}}
                raft-actors.snapshot-store.file.directory = {{TestHocon.Quote(_nodes.Folder.File("data/snapshots"))}}
                """)
            : $$"""
                akka.persistence.journal.sql.connection-string = {{TestHocon.Quote($"Data Source={_nodes.Folder.File("data/journal.db")}")}}
                akka.persistence.snapshot-store.local.dir = {{TestHocon.Quote(_nodes.Folder.File("data/snapshots"))}}
                """;
        string file = _nodes.Folder.File($"node-{port}.conf");
        File.WriteAllText(file, $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "common.conf"))}}
            akka.remote.dot-netty.tcp.port = {{port}}
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:{{port}}" }
              streams = [ { id = 1, name = "events", state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
            }
            {{journal}}
            """);
        return file;
    }
}
