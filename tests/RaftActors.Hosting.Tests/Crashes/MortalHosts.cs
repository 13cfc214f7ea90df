using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Determinism.Substitutes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Crashes;

/// <summary>Three hosts in virtual time whose processes die in chosen calls, and a supervisor that starts them again.</summary>
internal sealed class MortalHosts : IAsyncDisposable
{
    public MortalHosts(Action<AkkaConfigurationBuilder> streams, Action<IServiceCollection>? services = null, string settings = "") =>
        Hosts = new(
            3,
            builder =>
            {
                builder.Services.AddSingleton(host => new Hazard(call => Pass(host.GetRequiredService<ActorSystem>(), call), Version));
                services?.Invoke(builder.Services);
            },
            streams)
        {
            Timeouts = InProcessCluster.ProductDefaults,

            // Only a node that may use threads keeps a crash file.
            Settings = $"{AkkaSettings.ThreadsKey} = on\n{settings}",
        };

    public VirtualHosts Hosts { get; }

    /// <summary>Whether that call kills that node.</summary>
    public Func<int, string, bool> Kills { get; set; } = (_, call) => call is "66" or "77";

    /// <summary>Another version is another build, from each node's next start on.</summary>
    public int Version { get; set; } = 1;

    /// <summary>Of the nodes 1 to 3.</summary>
    public int[] Deaths { get; } = new int[3];

    /// <summary>The supervisor leaves this node down.</summary>
    public int? Neglected { get; set; }

    public IEnumerable<int> Alive => Hosts.Running.Where(node => !Hosts.MachineOf(node).IsKilled);

    public RaftStream? Member(int node, string name) =>
        RaftStreams.Get(Hosts.System(node)).All.FirstOrDefault(s => s.Definition.Name == name);

    /// <summary>As kill -9.</summary>
    public void Kill(int node) => Hosts.MachineOf(node).Kill();

    /// <summary>Restarts dead nodes until the condition holds for the stream on these nodes, by default on all.</summary>
    public async Task<StreamStatus[]> UntilAsync(string stream, Func<StreamStatus, bool> condition, params int[] nodes)
    {
        nodes = nodes is [] ? [1, 2, 3] : nodes;
        return await Poll.UntilAsync(
            async () =>
            {
                await Task.WhenAll(Hosts.Founders.Except(Alive).Where(node => node != Neglected).ToArray().Select(RestartAsync));
                return await Task.WhenAll(
                    nodes.Intersect(Alive).Select(node => Member(node, stream)).OfType<RaftStream>().Select(m => m.GetStatusAsync()));
            },
            all => all.Length == nodes.Length && all.All(condition) && !nodes.Except(Alive).Any(),
            TimeSpan.FromMinutes(5));
    }

    public async Task RestartAsync(int node)
    {
        await Hosts.StopAsync([.. Hosts.Running.Intersect([node])]);
        int before = Deaths[node - 1];
        try
        {
            await Hosts.StartAsync(node);
        }
        catch (Exception) when (Deaths[node - 1] > before)
        {
            // It has died while it started.
        }
    }

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();

    private void Pass(ActorSystem system, string call)
    {
        int node = (int)RaftStreams.Get(system).NodeId.Value;
        if (!Machine.Of(system).IsKilled && Kills(node, call))
        {
            Deaths[node - 1]++;
            Machine.Of(system).Kill();
        }
    }
}
