using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary>The program from outside: what it prints, and what its exit code says.</summary>
public sealed class NodeCommandSpec(ITestOutputHelper log) : IDisposable
{
    private const string Wal = "akka.persistence.journal.plugin = \"raft-actors.journal.wal\"\n";

    private const string Files = "akka.persistence.snapshot-store.plugin = \"raft-actors.snapshot-store.file\"\n";

    // The folder's name stands for FOLDER when it is written.
    private const string OnFiles = Wal + Files + """
        raft-actors { journal.wal.directory = "FOLDER/wal", snapshot-store.file.directory = "FOLDER/snapshots" }
        """;

    private readonly ProcessGroup _nodes = new(log);

    private int Port => _nodes.PortOf(1);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_node_runs_answers_status_and_ends_on_SIGTERM_with_0()
    {
        string config = Write(Port);
        TestProcess node = _nodes.StartNode(1, config);
        await node.PrintsAsync("is up");

        JsonElement status = default;
        await node.UntilAsync(async () =>
        {
            status = await NodeStatus.AskAsync(Port) ?? default;
            return status.ValueKind == JsonValueKind.Object && status.GetProperty("role").GetString() == "leader" && status.GetProperty("ready").GetBoolean();
        });

        (await node.TerminateAsync()).MustBe(ExitCode.Ok);
        Assert.Equal(1, status.GetProperty("node_id").GetInt32());
        Assert.Equal(1, status.GetProperty("stream_id").GetInt32());
        Assert.Equal(1, status.GetProperty("leader").GetInt32());
        Assert.Equal(1, status.GetProperty("voted_for").GetInt32());
        Assert.True(status.GetProperty("term").GetInt64() >= 1);
        Assert.True(status.GetProperty("commit").GetInt64() >= 1);
        Assert.Equal([1], status.GetProperty("membership").GetProperty("voters").EnumerateArray().Select(v => v.GetInt32()));
        Assert.True(status.GetProperty("process_memory_bytes").GetInt64() > 0);
        Assert.Equal(16, status.GetProperty("state_hash").GetString()!.Length);
    }

    [Fact]
    public async Task The_secret_of_the_environment_protects_a_node_that_has_only_HOCON()
    {
        const string Secret = "kTq7Vw2mXb9LzR4nYc6HdF8sJp3GaE5u";
        string config = LoneNodeFile.Write(_nodes);
        TestProgram status = Tool.Program("status", "--config", config, "--timeout", "30");
        await _nodes.Start(1, Tool.Program("node", "--config", config).With("Raft__Secret", Secret)).PrintsAsync("is up");

        await Poll.UntilAsync(() => status.With("Raft__Secret", Secret).RunAsync(), result => result.Is(ExitCode.Ok, "orders"));
        (await status.RunAsync()).MustBe(ExitCode.Unreachable);
    }

    [Theory]
    [InlineData("akka.remote.dot-netty.tcp { hostname = \"0.0.0.0\", public-hostname = \"127.0.0.1\" }", "ssl.allow-plaintext = on")]
    [InlineData("akka.persistence { journal.plugin = \"\", snapshot-store.plugin = \"\" }", "'data/1/log': must be an absolute path")]
    public async Task An_open_port_or_a_folder_that_moves_is_exit_code_3(string mistake, string says)
    {
        string config = LoneNodeFile.Write(_nodes);
        await File.AppendAllTextAsync(config, $"\n{mistake}");

        (await Tool.Program("node", "--config", config).In(_nodes.Folder.Path).RunAsync()).MustBe(ExitCode.Configuration, says);

        Assert.False(Directory.Exists(_nodes.Folder.File("data")));
    }

    [Fact]
    public async Task A_database_server_that_is_not_there_is_one_line_and_exit_code_5()
    {
        string config = _nodes.Folder.File("postgresql.conf");
        File.WriteAllText(config, File.ReadAllText(Path.Combine(Repository.Root, "config/postgresql/cluster.conf")) + $$"""

            akka.remote.dot-netty.tcp.port = {{Port}}
            raft-actors.node-id = 1
            raft-actors.nodes.1 = "127.0.0.1:{{Port}}"
            akka.persistence.journal.sql.connection-string = "Host=127.0.0.1;Port=1;Username=raft;Password=secret;Database=logs"
            """);
        (int code, _, string errors) = await Tool.RunAsync("node", "--config", config);
        Assert.Equal(5, code);
        Assert.Contains("PostgreSQL server 127.0.0.1:1, database logs, user raft", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_second_node_is_added_made_leader_and_removed()
    {
        int other = _nodes.PortOf(2);
        TestProcess node = _nodes.StartNode(1, Write(Port, "akka.persistence.snapshot-store.local.dir = \"FOLDER\""));
        string second = _nodes.Folder.File("second.conf");
        File.WriteAllText(second, File.ReadAllText(_nodes.Folder.File("node.conf"))
            .Replace("node-id = 1", "node-id = 2", StringComparison.Ordinal)
            .Replace("port = " + Port, "port = " + other, StringComparison.Ordinal)
            .Replace($"nodes {{ 1 = \"127.0.0.1:{Port}\" }}", $"nodes {{ 2 = \"127.0.0.1:{other}\" }}", StringComparison.Ordinal)
            .Replace("id = 1,", "id = 1, join = on,", StringComparison.Ordinal)
            .Replace("journal.db", "journal2.db", StringComparison.Ordinal));
        TestProcess joining = _nodes.StartNode(2, second);
        await node.PrintsAsync("is up");
        await joining.PrintsAsync("is up");
        string[] common = ["--node", $"127.0.0.1:{Port}", "--stream", "1", "--timeout", "20"];

        ProcessResult added = await Tool.RetryAsync(["members", "add", "--id", "2", "--address", $"127.0.0.1:{other}", .. common]);
        Assert.Contains("voters 1,2", added.Output, StringComparison.Ordinal);

        (int taken, string output, string why) = await Tool.RunAsync(["snapshot", .. common]);
        Assert.True(taken == ExitCode.Ok, output + why);
        Assert.Equal("done", JsonDocument.Parse(output.Trim()).RootElement.GetProperty("outcome").GetString());

        // Not before node 2 has all of the log.
        await Tool.RetryAsync(["transfer", "--to", "2", .. common]);

        // Asked of node 1, which names the leader.
        ProcessResult removed = await Tool.RetryAsync(["members", "remove", "--id", "1", .. common]);
        Assert.Contains("voters 2", removed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_is_put_into_read_only_mode_and_out_of_it()
    {
        TestProcess node = _nodes.StartNode(1, Write(Port));
        await node.UntilAsync(async () => await NodeStatus.AskAsync(Port) is { } status && status.GetProperty("ready").GetBoolean());

        foreach (string mode in (string[])["on", "off"])
        {
            (int code, string output, string errors) =
                await Tool.RunAsync("readonly", mode, "--node", $"127.0.0.1:{Port}", "--stream", "1");
            Assert.True(code == ExitCode.Ok, output + errors);
            (_, output, _) = await Tool.RunAsync("status", "--nodes", $"127.0.0.1:{Port}", "--timeout", "60");
            Assert.Equal(mode == "on", JsonDocument.Parse(output.Trim()).RootElement.GetProperty("read_only").GetBoolean());
        }

        (int wrong, _, _) = await Tool.RunAsync("readonly", "perhaps", "--node", $"127.0.0.1:{Port}", "--stream", "1");
        Assert.Equal(ExitCode.Usage, wrong);
    }

    [Fact]
    public async Task A_node_that_does_not_answer_is_named_and_the_exit_code_says_so()
    {
        (int code, _, string errors) = await Tool.RunAsync("status", "--nodes", $"127.0.0.1:{Port}", "--timeout", "1");

        Assert.Equal(ExitCode.Unreachable, code);
        Assert.Contains($"127.0.0.1:{Port} did not answer", errors, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("raft-actors.streem-defaults {}", "streem-defaults")]
    [InlineData("raft-actors.stream-defaults.heartbeat-interval = 5s", "heartbeat-interval")]
    [InlineData("raft-actors.node-id = 9", "9")]
    [InlineData("raft-actors.foo = 1", "raft-actors.foo")]
    [InlineData("raft-actors.stream-defaults.max-batch-entries = -5", "max-batch-entries' is '-5'")]
    [InlineData("raft-actors.nodes.2 = \"127.0.0.1:99999\"", "raft-actors.nodes.2")]
    [InlineData("akka.remote.dot-netty.tcp.port = 123456", "akka.remote.dot-netty.tcp.port' is '123456'")]
    [InlineData("akka.persistence.journal.plugin = \"no.such\"", "akka.persistence.journal.plugin' is 'no.such'")]
    [InlineData("akka.persistence.snapshot-store.plugin = \"no.such\"", "akka.persistence.snapshot-store.plugin' is 'no.such'")]
    [InlineData(Wal + "raft-actors.journal.wal.segment-size = 5", "segment-size is 5; allowed are")]
    [InlineData(Wal + "raft-actors.journal.wal.segment-sise = 1m", "raft-actors.journal.wal.segment-sise")]
    [InlineData(Wal + "raft-actors.journal.wal.fsync = sometimes", "fsync is [sometimes]; allowed are")]
    [InlineData(Wal + "raft-actors.journal.wal.direct-io = sometimes", "direct-io is [sometimes]")]
    [InlineData(Wal + "raft-actors.journal.wal.spare-segments = many", "spare-segments is [many]")]
    [InlineData(Wal + "raft-actors.journal.wal.lock-timeout = long", "lock-timeout is [long]")]
    [InlineData(Wal + "raft-actors.journal.wal.max-batch-bytes = lots", "max-batch-bytes is")]
    [InlineData(Files + "raft-actors.snapshot-store.file.fsnc = on", "raft-actors.snapshot-store.file.fsnc")]
    [InlineData(Files + "raft-actors.snapshot-store.file.fsync = sometimes", "fsync is [sometimes]")]
    [InlineData(Files + "raft-actors.snapshot-store.file.max-load-attempts = 0", "max-load-attempts is less than 1")]
    public async Task Wrong_settings_are_named_before_there_is_any_file(string wrong, string named)
    {
        await MustBeRefusedAsync(Write(Port, wrong), ExitCode.Configuration, named);
        Assert.False(File.Exists(_nodes.Folder.File("journal.db")));
    }

    [Fact]
    public Task A_state_machine_that_there_is_not_is_named() => MustBeRefusedAsync(
        Write(Port, "raft-actors { streams = [ { id = 1, state-machine = \"No.Such, Thing\" } ] }"), ExitCode.Configuration, "No.Such");

    [Fact]
    public async Task Of_two_nodes_started_at_once_on_one_folder_one_is_refused()
    {
        // Neither sees the other's log in its first look; one of them finds it locked when its stream begins.
        string more = OnFiles + "\nraft-actors.journal.wal.lock-timeout = 1s";
        int other = _nodes.PortOf(2);
        TestProcess first = _nodes.StartNode(1, Write(Port, more, "first.conf"));
        TestProcess second = _nodes.StartNode(2, Write(other, more, "second.conf"));
        await first.UntilAsync(() => Task.FromResult(first.HasExited || second.HasExited));
        (TestProcess refused, TestProcess up, int upPort) = first.HasExited ? (first, second, other) : (second, first, Port);

        (await refused.WaitAsync()).MustBe(ExitCode.Storage);
        Assert.Contains("is in use", refused.Errors, StringComparison.Ordinal);
        await up.UntilAsync(async () => await NodeStatus.AskAsync(upPort) is { } s && s.GetProperty("role").GetString() == "leader");
    }

    [Fact]
    public async Task A_folder_for_snapshots_that_cannot_be_made_is_named_at_start()
    {
        // Not even root can make a folder there.
        string config = Write(Port, "akka.persistence.snapshot-store.local.dir = \"/proc/snapshots\"");
        await MustBeRefusedAsync(config, ExitCode.Storage, "/proc/snapshots (akka.persistence.snapshot-store.local.dir)");
    }

    [Theory]
    [InlineData("")]
    [InlineData(OnFiles)]
    public async Task The_journal_of_another_node_is_refused_with_both_names(string more)
    {
        using (TestProcess node = _nodes.StartNode(1, Write(Port, more)))
        {
            await node.PrintsAsync("is up");
            await node.UntilAsync(async () => await NodeStatus.AskAsync(Port) is { } s && s.GetProperty("role").GetString() == "leader");
            (await node.TerminateAsync()).MustBe(ExitCode.Ok);
        }

        int other = _nodes.PortOf(2);
        string config = Write(other, more + $"\nraft-actors {{ node-id = 2, nodes = {{ 1 = \"127.0.0.1:{Port}\", 2 = \"127.0.0.1:{other}\" }} }}");
        await MustBeRefusedAsync(config, ExitCode.Storage, "is the journal of node 1, not of node 2 (raft-actors.node-id)");
    }

    [Fact]
    public async Task Malformed_HOCON_is_answered_with_file_and_place()
    {
        string file = _nodes.Folder.File("broken.conf");
        await File.WriteAllTextAsync(file, "akka {\n  loglevel = INFO\n  actor { \n");

        (int code, _, string errors) = await Tool.RunAsync("node", "--config", file);

        Assert.Equal(ExitCode.Configuration, code);
        Assert.Contains($"{file}, line 3, column 9: this '{{' is never closed", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_file_is_named()
    {
        (int code, _, string errors) = await Tool.RunAsync("node", "--config", _nodes.Folder.File("none.conf"));

        Assert.Equal(ExitCode.Configuration, code);
        Assert.Contains("none.conf", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_in_use_is_one_clear_line()
    {
        using TcpListener other = new(IPAddress.Loopback, 0);
        other.Start();

        (int code, _, string errors) = await Tool.RunAsync("node", "--config", Write(((IPEndPoint)other.LocalEndpoint).Port));

        Assert.Equal(ExitCode.Address, code);
        Assert.Contains("in use", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_locked_journal_is_refused()
    {
        string config = Write(Port);
        await using SqliteConnection other = new($"Data Source={_nodes.Folder.File("journal.db")};Pooling=False");
        other.Open();
        using SqliteCommand command = other.CreateCommand();
        command.CommandText = "CREATE TABLE t(a); BEGIN EXCLUSIVE;";
        command.ExecuteNonQuery();

        (int code, _, string errors) = await Tool.RunAsync("node", "--config", config);

        Assert.Equal(ExitCode.Storage, code);
        Assert.Contains("locked by another process", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_journal_is_refused()
    {
        string config = Write(Port);
        await File.WriteAllTextAsync(_nodes.Folder.File("journal.db"), new string('x', 8192));

        (int code, _, string errors) = await Tool.RunAsync("node", "--config", config);

        Assert.Equal(ExitCode.Storage, code);
        Assert.Contains("damaged", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_write_ahead_log_is_refused_before_anything_starts()
    {
        string log = _nodes.Folder.File("wal");
        Directory.CreateDirectory(log);
        await File.WriteAllBytesAsync(Path.Combine(log, "0000000000000001.wal"), new byte[100_000]);
        string config = Write(Port, $"akka.persistence.journal.plugin = \"raft-actors.journal.wal\"\nraft-actors.journal.wal.directory = {TestHocon.Quote(log)}");

        (int code, string output, string errors) = await Tool.RunAsync("node", "--config", config);

        Assert.Equal(ExitCode.Storage, code);
        Assert.DoesNotContain("is up", output, StringComparison.Ordinal);
        Assert.Contains("0000000000000001.wal, offset 0", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("status", "--timeout", "-1")]
    [InlineData("status", "--timeout", "NaN")]
    [InlineData("recover", "--timeout", "0")]
    [InlineData("transfer", "--timeout", "1e300")]
    [InlineData("pause", "--seconds", "-1")]
    [InlineData("pause", "--seconds", "1e300")]
    public Task A_time_that_makes_no_sense_is_a_usage_error_that_names_the_option(string command, string option, string value) =>
        UsageError.MustNameAsync(command, option, value);

    [Fact]
    public async Task A_wrong_command_line_is_a_usage_error()
    {
        (int code, _, string errors) = await Tool.RunAsync("node", "--confg", "x");

        Assert.Equal(ExitCode.Usage, code);
        Assert.NotEmpty(errors);
    }

    /// <summary>In words for people.</summary>
    private static async Task MustBeRefusedAsync(string config, int expected, string named)
    {
        (int code, _, string errors) = await Tool.RunAsync("node", "--config", config);

        Assert.Equal(expected, code);
        Assert.Contains(named, errors, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", errors, StringComparison.Ordinal);
    }

    private string Write(int port, string more = "", string name = "node.conf")
    {
        string file = _nodes.Folder.File(name);
        File.WriteAllText(file, $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "common.conf"))}}
            akka.remote.dot-netty.tcp.port = {{port}}
            akka.persistence.journal.sql.connection-string = {{TestHocon.Quote($"Data Source={_nodes.Folder.File("journal.db")}")}}
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:{{port}}" }
              streams = [ { id = 1, name = "events", state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
            }
            {{more.Replace("FOLDER", TestHocon.Quote(_nodes.Folder.File("data"))[1..^1], StringComparison.Ordinal)}}
            """);
        return file;
    }
}
