using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Costs;

/// <summary>Three simulated hosts with default settings and the write-ahead log, which count their <see cref="Cost"/>.</summary>
internal sealed class MeteredCluster : IAsyncDisposable
{
    private readonly SqlStatements _statements = new();
    private long _syncs;

    public MeteredCluster(Action<IHostApplicationBuilder>? services = null, Action<AkkaConfigurationBuilder>? streams = null)
    {
        // Temporary folders repeat in virtual time, so the host must keep no record of them.
        string settings = $"{CountingMailbox.Hocon}\nraft-actors.development = on";
        Hosts = new(3, services, streams) { Timeouts = InProcessCluster.ProductDefaults, Settings = settings };
        foreach (int node in Hosts.Founders)
        {
            Drive drive = new(Hosts.DataOf(node)) { RemembersSyncs = false };
            Hosts.Mount(node, new MemoryDisk { Drive = drive, States = Hosts.Folder.File($"states{node}") });
        }
    }

    public VirtualHosts Hosts { get; }

    /// <summary>The most frequent messages of the latest measurement, for each write.</summary>
    public string Messages { get; private set; } = "";

    /// <summary>Returns the node that leads the only stream.</summary>
    public async Task<int> StartAsync()
    {
        await Hosts.StartAllAsync();
        await Hosts.ElectAsync();
        Assert.All(Hosts.Founders, node => Hosts.MachineOf(node).OnWrite = () => _syncs++);
        RaftStreams streams = RaftStreams.Get(Hosts.System(1));
        return (int)(await streams.GetStream(streams.Streams.Single()).GetStatusAsync()).Leader.Value;
    }

    /// <summary>Starts a host without a replica.</summary>
    public Task<IServiceProvider> StartClientAsync(Action<AkkaConfigurationBuilder> configure)
    {
        int client = Hosts.NewOutsider();
        string remoting =
            $"akka.actor.provider = remote, akka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {Hosts.Port(client)} }}";
        return Hosts.StartHostAsync(
            client, null, (akka, _) => configure(akka.AddHocon($"{remoting}\n{CountingMailbox.Hocon}", HoconAddMode.Prepend)));
    }

    /// <summary>Returns the cost of one write, after a warm-up. Each client waits for one write before it begins the next.</summary>
    /// <param name="write">It gets the number of its client.</param>
    public async Task<Cost> MeasureAsync(int clients, int writesEach, Func<int, Task> write)
    {
        await WriteAsync();
        Dictionary<string, long> messages = CountingMailbox.Counts;
        Cost before = Total();
        await WriteAsync();
        int writes = clients * writesEach;
        Cost cost = Total().Since(before, writes);
        Messages = string.Join('\n', CountingMailbox.Counts
            .Select(kind => (kind.Key, Count: (kind.Value - messages.GetValueOrDefault(kind.Key)) / (double)writes))
            .OrderByDescending(kind => kind.Count).Take(12).Select(kind => $"{kind.Count,8:0.000} {kind.Key}"));
        return cost;

        Task WriteAsync() => Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(async () =>
        {
            for (int i = 0; i < writesEach; i++)
            {
                await write(client);
            }
        })));
    }

    public async ValueTask DisposeAsync()
    {
        await Hosts.DisposeAsync();
        _statements.Dispose();
    }

    private Cost Total() => new(
        CountingMailbox.Counts.Values.Sum(),
        GC.GetTotalAllocatedBytes(precise: true),
        Hosts.MachineOf(1).Network.Packets,
        _syncs,
        SqlStatements.Count);
}
