using System.Diagnostics.Metrics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Catalog.CatalogDeploymentSpec;

namespace RaftActors.Hosting.Tests.Deployments;

[Collection(VirtualTime.Name)]
public sealed class BlockedFinalizationSpec
{
    private const string Name = "blocked";

    private readonly int[] _versions = [1, 1, 1, 1];

    [Fact]
    public async Task Nodes_that_block_a_deployment_must_be_named_by_health_and_metrics_but_a_hold_must_not()
    {
        await using VirtualHosts cluster = new(
            3,
            builder =>
            {
                builder.Configuration["Raft:Finalize"] = "Manual";
                int node = int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture);
                builder.Services.AddSingleton(new Deployed(_versions[node])).AddHealthChecks();
            },
            akka => akka.WithRaftStream<VersionedAccount>(Name))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.System(1).GetRaftStream<Deposit>(Name).ProposeAsync(new Deposit(1));

        // The leader still runs the finalized build, and asks nobody.
        await DeployAsync(1);
        await ExpectAsync("version 1 on nodes 2, 3", 2, 3);

        await DeployAsync(2);
        await cluster.StopAsync(3);
        await ExpectAsync("node 3 does not answer", 3);
        await cluster.WarnedAsync("the deployment has not been finalized");

        await DeployAsync(3);
        await cluster.ReadyAsync();
        await Task.Delay(TimeSpan.FromSeconds(40));
        Assert.Equal(HealthStatus.Healthy, (await cluster.ReadinessAsync(1)).Status);
        Assert.True((await cluster.System(1).GetRaftStream(Name).GetStatusAsync()).IsRollbackPossible);

        async Task DeployAsync(int node)
        {
            _versions[node] = 2;
            await cluster.StopAsync([.. cluster.Running.Where(running => running == node)]);
            await cluster.StartAsync(node);
            await Poll.UntilAsync(() => cluster.ReadinessAsync(node), report => report.Status == HealthStatus.Healthy || node > 1);
        }

        async Task ExpectAsync(string reason, params long[] blocking)
        {
            await Task.Delay(TimeSpan.FromSeconds(35));
            HealthReportEntry ready = (await cluster.ReadinessAsync(1)).Entries["raft-ready"];
            Assert.Equal(HealthStatus.Degraded, ready.Status);
            Assert.Contains(reason, ready.Description, StringComparison.Ordinal);
            await MeasuredAsync(blocking);
        }
    }

    private static async Task MeasuredAsync(long[] blocking)
    {
        HashSet<long> nodes = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, l) =>
        {
            if (instrument.Name == "raftactors.finalization.blocked")
            {
                l.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (value == 1 && new Dictionary<string, object?>(tags.ToArray()) is var tag && Name.Equals(tag["raftactors.stream.name"]))
            {
                nodes.Add((long)tag["raftactors.peer.id"]!);
            }
        });
        listener.Start();

        // Gauges show a status that is refreshed every second.
        for (int tries = 0; tries < 600 && !nodes.SetEquals(blocking); tries++)
        {
            await Task.Delay(100);
            nodes.Clear();
            listener.RecordObservableInstruments();
        }

        Assert.Equal(blocking, nodes.Order());
    }
}
