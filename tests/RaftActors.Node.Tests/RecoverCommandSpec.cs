using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors recover</c> and <c>members quorum</c>, as an operator uses them.</summary>
[Trait("Tier", "Extended")]
public sealed class RecoverCommandSpec(ITestOutputHelper log) : IDisposable
{
    private readonly ProcessGroup _nodes = new(log);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_survivor_goes_on_when_the_operator_has_said_so_in_words()
    {
        int[] ports = [_nodes.PortOf(1), _nodes.PortOf(2)];
        TestProcess survivor = _nodes.StartNode(1, Write(1, ports));
        string[] ask = ["recover", "--stream", "1", "--survivor", $"1=127.0.0.1:{ports[0]}", "--timeout", "20"];
        string[] quorum = ["members", "quorum", "--node", _nodes.AddressOf(1), "--stream", "1", "--timeout", "20"];
        using (TestProcess other = _nodes.StartNode(2, Write(2, ports)))
        {
            await survivor.UntilAsync(async () => (await NodeStatus.AskAsync(ports[0]))?.GetProperty("ready").GetBoolean() == true);

            // With a commit quorum of one a leader goes on without the other, so the other has to lead.
            await Tool.RetryAsync("transfer", "--to", "2", "--node", _nodes.AddressOf(1), "--stream", "1", "--timeout", "10");
            await other.UntilAsync(async () => await NodeStatus.AskAsync(ports[1]) is { } s
                && s.GetProperty("role").GetString() == "leader" && s.GetProperty("ready").GetBoolean());
            (int impossible, string refused, _) = await Tool.RunAsync([.. quorum, "--commit", "1", "--election", "1"]);
            Assert.True(impossible == ExitCode.Failure && refused.Contains("must be above 2", StringComparison.Ordinal), refused);
            (int changed, string answer, string why) = await Tool.RunAsync([.. quorum, "--commit", "1", "--election", "2"]);
            Assert.True(changed == ExitCode.Ok && answer.Contains("commit 1 election 2", StringComparison.Ordinal), answer + why);
        }

        await survivor.UntilAsync(async () => (await NodeStatus.AskAsync(ports[0]))?.GetProperty("leader").GetInt32() == 0);
        (int asked, _, string plan) = await Tool.RunAsync(ask);
        Assert.Equal(ExitCode.Usage, asked);
        Assert.Contains("IS LOST", plan, StringComparison.Ordinal);
        Assert.Contains("fenced permanently once they learn of it: members 2", plan, StringComparison.Ordinal);
        Assert.Contains("--confirm \"lose data in stream 1\"", plan, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await Tool.RunAsync([.. ask, "--confirm", "yes"])).Code);
        Assert.Equal(0, (await NodeStatus.AskAsync(ports[0]))!.Value.GetProperty("generation").GetInt32());

        (int code, string output, string errors) = await Tool.RunAsync([.. ask, "--confirm", "lose data in stream 1"]);
        Assert.True(code == ExitCode.Ok, output + errors);
        await survivor.UntilAsync(async () => await NodeStatus.AskAsync(ports[0]) is { } s
            && s.GetProperty("role").GetString() == "leader" && s.GetProperty("ready").GetBoolean() && s.GetProperty("generation").GetInt32() == 1);

        TestProcess back = _nodes.StartNode(2, Write(2, ports));
        await back.PrintsAsync("fenced");
    }

    private string Write(int id, int[] ports)
    {
        string file = _nodes.Folder.File($"node-{id}.conf");
        File.WriteAllText(file, $$"""
            akka.loglevel = INFO
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{ports[id - 1]}} }
            akka.remote.retry-gate-closed-for = 200 ms
            akka.persistence.journal.plugin = "akka.persistence.journal.sql"
            akka.persistence.journal.sql {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              provider-name = "SQLite.MS"
              connection-string = {{TestHocon.Quote($"Data Source={_nodes.Folder.File($"journal-{id}.db")}")}}
              auto-initialize = true
              replay-filter.mode = fail
            }
            akka.persistence.snapshot-store.local.dir = {{TestHocon.Quote(_nodes.Folder.File($"snapshots-{id}"))}}
            raft-actors {
              node-id = {{id}}
              nodes { 1 = "127.0.0.1:{{ports[0]}}", 2 = "127.0.0.1:{{ports[1]}}" }
              streams = [ { id = 1, state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
              # Each command is a process that has to be compiled: they must not cost node 2 its leadership.
              stream-defaults { election-timeout-min = 3 s, election-timeout-max = 4 s, heartbeat-interval = 50 ms }
            }
            """);
        return file;
    }
}
