using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary>One node is one process: how it begins, and how it ends.</summary>
public sealed class NodeOnceSpec(ITestOutputHelper log) : IDisposable
{
    private readonly ProcessGroup _nodes = new(log);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_second_start_ends_with_code_4_and_one_line_and_the_first_goes_on()
    {
        int port = _nodes.PortOf(1);
        string config = Write(1, port);
        TestProcess first = _nodes.StartNode(1, config);
        await UntilLeaderAsync(first, port);

        (int code, string output, string errors) = await Tool.RunAsync("node", "--config", config);

        Assert.Equal(ExitCode.Address, code);
        Assert.StartsWith($"raftactors: 127.0.0.1:{port} is in use by another process", Assert.Single(errors.TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.Empty(output);
        Assert.Equal("leader", (await NodeStatus.AskAsync(port))?.GetProperty("role").GetString());
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_node_that_was_killed_starts_again_at_once_though_clients_still_hold_its_connections()
    {
        int port = _nodes.PortOf(1);
        string config = Write(1, port);
        using Socket client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using (TestProcess killed = _nodes.StartNode(1, config))
        {
            await UntilLeaderAsync(killed, port);
            await client.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port));
        }

        // The system keeps the killed node's half of the connection for as long as the client has the other.
        TestProcess again = _nodes.StartNode(1, config);
        await UntilLeaderAsync(again, port);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_leader_that_gets_two_signals_hands_over_and_ends_with_0()
    {
        int[] ports = [_nodes.PortOf(1), _nodes.PortOf(2), _nodes.PortOf(3)];
        TestProcess[] nodes = [.. Enumerable.Range(1, 3).Select(id => _nodes.StartNode(id, Write(id, ports)))];

        // The leader has an election timeout for the transfer, which is too short for a follower that is still starting.
        await Task.WhenAll(nodes.Select((node, i) =>
            node.UntilAsync(async () => (await NodeStatus.AskAsync(ports[i]))?.GetProperty("ready").GetBoolean() == true)));
        JsonElement status = default;
        await nodes[0].UntilAsync(
            async () => (status = await NodeStatus.AskAsync(ports[0]) ?? default).ValueKind == JsonValueKind.Object
                && status.GetProperty("leader").GetInt32() > 0);
        int leader = status.GetProperty("leader").GetInt32() - 1;

        // The leader waits for its followers, so the second signal finds it stopping, and not about to exit with its handlers gone.
        TestProcess[] followers = [.. nodes.Where(node => node != nodes[leader])];
        Array.ForEach(followers, node => node.Signal("STOP"));
        nodes[leader].Signal("TERM");
        nodes[leader].Signal("TERM");
        Array.ForEach(followers, node => node.Signal("CONT"));

        (await nodes[leader].WaitAsync()).MustBe(ExitCode.Ok);
        await nodes[(leader + 1) % 3].UntilAsync(
            () => Task.FromResult(nodes.Any(n => n.Output.Contains("is transferring leadership to", StringComparison.Ordinal))));
    }

    private static Task UntilLeaderAsync(TestProcess node, int port) =>
        node.UntilAsync(async () => await NodeStatus.AskAsync(port) is { } status && status.GetProperty("role").GetString() == "leader");

    private string Write(int node, params int[] ports)
    {
        string file = _nodes.Folder.File($"node{node}.conf");
        string members = string.Join(", ", ports.Select((p, i) => $"{i + 1} = \"127.0.0.1:{p}\""));
        File.WriteAllText(file, $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "common.conf"))}}
            akka.remote.dot-netty.tcp.port = {{(ports.Length == 1 ? ports[0] : ports[node - 1])}}
            akka.persistence {
              journal.plugin = "raft-actors.journal.wal"
              snapshot-store.plugin = "raft-actors.snapshot-store.file"
            }
            raft-actors {
              node-id = {{node}}
              nodes { {{members}} }
              streams = [ { id = 1, name = "events", state-machine = "RaftActors.ChainedHashStateMachine, RaftActors" } ]
              # The leader must still lead when it gets its signal.
              stream-defaults { election-timeout-min = 3s, election-timeout-max = 4s }
              journal.wal.directory = {{TestHocon.Quote(_nodes.Folder.File($"{node}/wal"))}}
              snapshot-store.file.directory = {{TestHocon.Quote(_nodes.Folder.File($"{node}/snapshots"))}}
            }
            """);
        return file;
    }
}
