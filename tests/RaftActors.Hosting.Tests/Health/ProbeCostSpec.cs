using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Dashboard;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>Whatever polls a node runs none of the application's code.</summary>
[Trait("Tier", "Quick")]
public sealed class ProbeCostSpec
{
    private const string Name = "unhashable";

    [Fact]
    public async Task Probes_metrics_and_dashboards_must_not_hash_the_state_and_a_status_request_must_stop_nothing()
    {
        Calls calls = new();
        await using HostCluster cluster = new(
            1,
            builder => builder.Services.AddSingleton(calls).AddRaftStream<Deposit>(Name).AddRaftCatalog<Unhashable, Deposit>("catalog"),
            akka => akka.WithRaftStream<Unhashable>(Name))
        {
            Settings = "raft-actors.stream-defaults.state-check-interval = 0s",
        };
        await cluster.StartAllAsync();
        await cluster.Catalog(1).CreateAsync("tenant");
        RaftStream<Deposit> stream = cluster[1].GetRequiredService<RaftStream<Deposit>>();

        await cluster.ReadyAsync();
        await ScrapeAsync();
        IReadOnlyList<string> lines = await new RaftAdmin(cluster.System(1)).Channel.ProbeAsync(
            cluster.Address(1), HostCluster.SystemName, Poll.Limit, default);

        Assert.Equal((3, 0), (lines.Count, calls.Hashes));
        await Poll.UntilAsync(() => stream.Stream.GetStatusAsync(), _ => calls.Hashes > 0);
        Assert.Equal(1, await stream.ProposeAsync(new Deposit(1)));
    }

    private static async Task ScrapeAsync()
    {
        bool isMeasured = false;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "raftactors.state.diverged")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => isMeasured |= tags.ToArray().Any(tag => Name.Equals(tag.Value)));
        listener.Start();
        await Poll.UntilAsync(() =>
        {
            listener.RecordObservableInstruments();
            return isMeasured;
        });
    }

    public sealed class Calls
    {
        public int Hashes { get; set; }
    }

    public sealed class Unhashable(Calls calls) : IStateMachine<Deposit>, IApply<Deposit, long>
    {
        public long Apply(Deposit command) => command.Amount;

        public ulong StateHash()
        {
            calls.Hashes++;
            throw new OverflowException();
        }
    }
}
