using RaftActors.Tests.Shared;

namespace RaftActors.Node.Tests;

/// <summary>The configuration of a node that is the only one of its streams, and keeps them in memory.</summary>
internal static class LoneNodeFile
{
    private const string Orders = "{ id = 1, name = orders, state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\" }";

    public static string Write(TemporaryFolder folder, int port, string streams = Orders)
    {
        string file = folder.File("node.conf");
        File.WriteAllText(file, $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.loglevel = WARNING
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:{{port}}" }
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
