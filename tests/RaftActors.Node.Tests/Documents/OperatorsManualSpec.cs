using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests.Documents;

/// <summary>Runs every <c>raftactors</c> command that the documents print, in their order, against a cluster of processes.</summary>
public sealed partial class OperatorsManualSpec(ITestOutputHelper output) : IDisposable
{
    private readonly ProcessGroup _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Every_command_of_the_documents_must_work_in_their_order()
    {
        for (int id = 1; id <= 4; id++)
        {
            string config = Write($"host{id}.conf", id, $"data/{id}", join: id == 4);
            _nodes.Start(id, Tool.Program("node", "--config", config).In(_nodes.Folder.Path));
        }

        // For `raftactors bootstrap`: a node that has not been started yet, and a state of its state machine.
        Write("node1.conf", 1, "data/new", join: false);
        File.WriteAllBytes(_nodes.Folder.File("state.bin"), new byte[16]);
        await UntilAsync(["status", "--nodes", _nodes.AddressOf(1)], ExitCode.Ok, "\"ready\":true");

        // These pages change the members, and stop the node whose log store the later ones look into.
        string[] first = ["docs/operations/production.md", "docs/operations/membership.md"];
        string[] commands = [.. Manual.Commands("raftactors ", first.Union(Manual.Files))];
        Assert.Contains(commands, c => c.StartsWith("raftactors members add", StringComparison.Ordinal));
        foreach (string command in commands)
        {
            bool plan = command.StartsWith("raftactors recover", StringComparison.Ordinal);
            bool change = command.StartsWith("raftactors members", StringComparison.Ordinal);
            string expected = plan ? "Nothing was changed" : change ? "\"outcome\":\"done\"" : string.Empty;
            await UntilAsync(Arguments(command), plan ? ExitCode.Usage : ExitCode.Ok, expected);
            if (command.StartsWith("raftactors members remove", StringComparison.Ordinal) && !command.Contains("--all-streams"))
            {
                // "Then stop it." Its journal is the one that is looked into later.
                (await _nodes[3].TerminateAsync()).MustBe(ExitCode.Ok);
            }
        }
    }

    // What stands for something else in the documents; and fewer seeds, as every build runs this.
    private string[] Arguments(string command)
    {
        string filled = HostName().Replace(
            OfExample().Replace(command, "--node ANY --stream 1"),
            match => _nodes.AddressOf(int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)));
        filled = Seeds().Replace(filled, "--seeds 2").Replace(" ANY", " " + _nodes.AddressOf(1), StringComparison.Ordinal);
        filled = filled.Replace(" DIR", " " + _nodes.Folder.File("data/3/journal"), StringComparison.Ordinal);
        return filled.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..];
    }

    // Nodes may be electing, or still be compiled: as an operator would, it asks again.
    private async Task UntilAsync(string[] arguments, int expected, string text) => (await Poll.UntilAsync(
        Tool.Program(arguments).In(_nodes.Folder.Path).RunAsync,
        result => result.Is(expected, text) || result.Code == ExitCode.Usage)).MustBe(expected, text);

    private string Write(string name, int id, string data, bool join)
    {
        string nodes = string.Join(", ", Enumerable.Range(1, join ? 4 : 3).Select(n => $"{n} = \"{_nodes.AddressOf(n)}\""));
        File.WriteAllText(_nodes.Folder.File(name), $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "common.conf"))}}
            akka.remote.dot-netty.tcp.port = {{_nodes.PortOf(id)}}
            akka.persistence.journal.plugin = "raft-actors.journal.wal"
            akka.persistence.snapshot-store.plugin = "raft-actors.snapshot-store.file"
            raft-actors {
              node-id = {{id}}
              nodes { {{nodes}} }
              streams = [ { id = 1, state-machine = "RaftActors.ChainedHashStateMachine, RaftActors", join = {{(join ? "on" : "off")}} } ]
              journal.wal.directory = {{TestHocon.Quote($"{data}/journal")}}
              snapshot-store.file.directory = {{TestHocon.Quote($"{data}/snapshots")}}
              # Each command is a process that has to be compiled: that must not cost a leader its term.
              stream-defaults { election-timeout-min = 3 s, election-timeout-max = 4 s }
            }
            """);
        return _nodes.Folder.File(name);
    }

    [GeneratedRegex(@"host(\d):\d+")]
    private static partial Regex HostName();

    /// <summary>The README of an example names that example's own node and stream.</summary>
    [GeneratedRegex(@"--node localhost:\d+ --stream \S+")]
    private static partial Regex OfExample();

    [GeneratedRegex(@"--seeds \d+")]
    private static partial Regex Seeds();
}
