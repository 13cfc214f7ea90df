using Akka.Actor;
using Akka.Configuration;
using Counters;
using RaftActors;
using RaftActors.Configuration;
using RaftActors.Remoting;
using RaftActors.Transport;

// Each file is one node. Without arguments, this process runs all three.
string[] files = args.Length > 0 ? args : ["node1.conf", "node2.conf", "node3.conf"];
await await Task.WhenAny(files.Select(RunNodeAsync));

static async Task RunNodeAsync(string file)
{
    Config config = await HoconFile.LoadAsync(file);
    config = config.WithFallback(RaftTransport.Config);
    using ActorSystem system = ActorSystem.Create("counters", MemberSystem.Setup(config));

    RaftStreams raft = RaftStreams.Get(system);
    RaftStream<Add> ones = (await raft.GetStreamAsync("ones")).Typed<Add>(system);
    RaftStream<Add> hundreds = (await raft.GetStreamAsync("hundreds")).Typed<Add>(system);

    using PeriodicTimer timer = new(TimeSpan.FromSeconds(1));
    while (await timer.WaitForNextTickAsync() && !system.WhenTerminated.IsCompleted)
    {
        try
        {
            long[] totals = await Task.WhenAll(ones.ProposeAsync(new Add(1)), hundreds.ProposeAsync(new Add(100)));
            Console.WriteLine($"node {raft.NodeId} has counted to {totals[0]} and {totals[1]}");
        }
        catch (ProposalFailedException e)
        {
            Console.WriteLine($"node {raft.NodeId} cannot count: {e.Message}");
        }
    }
}
