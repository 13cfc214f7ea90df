using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Node.Tests;

/// <summary>The configuration of a node that is the only one of its streams, and keeps them in memory.</summary>
internal static class LoneNodeFile
{
    private const string Orders = "{ id = 1, name = orders, state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\" }";

    public static string Write(ProcessGroup nodes, string streams = Orders)
    {
        string file = nodes.Folder.File("node.conf");
        File.WriteAllText(file, $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{nodes.PortOf(1)}} }
            akka.loglevel = WARNING
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            raft-actors {
              node-id = 1
              nodes { 1 = "{{nodes.AddressOf(1)}}" }
              # The only voter does not wait for these, but a write that takes as long would make its health "slow disk".
              stream-defaults { election-timeout-min = 20s, election-timeout-max = 30s }
              streams = [
            {{streams}}
              ]
            }
            """);
        return file;
    }
}
