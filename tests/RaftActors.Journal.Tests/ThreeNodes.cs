using System.Text;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>Three nodes with one stream, on the journal that the configuration names.</summary>
internal sealed class ThreeNodes(Func<int, Config> plugins) : InProcessCluster(3)
{
    public RaftStream[] Streams { get; private set; } = [];

    /// <summary>What went between the nodes, in bytes.</summary>
    public long BytesSent => Running.Sum(node => RaftStreams.Get(System(node)).Traffic.BytesSent);

    /// <summary>Starts all, writes entries, and stops all.</summary>
    /// <returns>The hash of the state.</returns>
    public async Task<ulong> WriteAndStopAsync(int entries)
    {
        RaftStream leader = await StartAsync();
        for (int i = 0; i < entries; i += 20)
        {
            await Task.WhenAll(Enumerable.Range(i, 20).Select(n => leader.WriteAsync(Encoding.UTF8.GetBytes($"entry {n}"))));
        }

        return await HashAndStopAsync(leader);
    }

    /// <summary>Starts all on what they kept, and stops them.</summary>
    /// <returns>The hash of the state.</returns>
    public async Task<ulong> StartAndHashAsync() => await HashAndStopAsync(await StartAsync());

    /// <summary>Starts all on what they kept.</summary>
    /// <returns>The leader.</returns>
    public async Task<RaftStream> StartAsync(Func<int, IStateMachine>? machine = null)
    {
        Streams = await Task.WhenAll(Founders.Select(node =>
        {
            StartSystem(node, plugins(node));
            return StartStreamAsync(node, new StreamId(1), () => machine?.Invoke(node) ?? new ChainedHashStateMachine());
        }));
        return await Elections.ElectAsync(Streams);
    }

    public async Task<ulong> HashAndStopAsync(RaftStream leader)
    {
        Assert.IsType<ReadCompleted>(await leader.ReadBarrierAsync());
        StreamStatus status = await leader.GetStatusAsync();

        // A commit needs two nodes only, and tests look at the files of all three.
        await Task.WhenAll(Streams.Select(stream => stream.UntilAsync(s => s.DurableIndex >= status.CommitIndex)));
        await StopAllAsync();
        return status.StateHash;
    }
}
