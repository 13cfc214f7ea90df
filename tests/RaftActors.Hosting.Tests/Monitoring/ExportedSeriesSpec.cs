using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Coordination;
using RaftActors.Hosting.Tests.Network;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Monitoring;

/// <summary>What Prometheus gets from nodes that use every measured feature.</summary>
[Trait("Tier", "Quick")]
public sealed partial class ExportedSeriesSpec(ExportedSeriesSpec.Cluster cluster) : IClassFixture<ExportedSeriesSpec.Cluster>
{
    private const string Stream = "ticks";

    private static readonly string[] OfPrometheus = ["job", "instance", "namespace", "otel_scope_name", "otel_scope_version"];
    private static readonly string[] WithFixedValues = ["raftactors_role", "raftactors_health", "certificate", "folder", "le"];

    [Fact]
    public async Task Every_name_in_the_alerts_and_the_Grafana_dashboard_must_be_exported()
    {
        IEnumerable<string> texts = Directory.GetFiles(AlertsSpec.Folder).Select(File.ReadAllText);
        string[] used = [.. texts.SelectMany(text => Names().Matches(text)).Select(m => m.Value).Distinct()];
        Assert.Contains("raftactors_peer_lag", used);

        await Poll.UntilAsync(
            async () => used.Except((await cluster.ScrapeAsync()).SelectMany(s => s.Labels.Append(s.Name))), missing => !missing.Any());
    }

    [Fact]
    public async Task Every_series_that_the_alerts_are_tested_with_must_be_exported_with_those_labels()
    {
        string tests = await File.ReadAllTextAsync(Path.Combine(AlertsSpec.Folder, "alerts.test.yml"));
        string[] assumed = [.. InputSeries().Matches(tests).Select(m => Shape(new Sample(m.Groups[1].Value))).Distinct()];
        Assert.Contains("raftactors_certificate_expiry_seconds certificate=node", assumed);

        await Poll.UntilAsync(async () => assumed.Except((await cluster.ScrapeAsync()).Select(Shape)), missing => !missing.Any());
    }

    [Fact]
    public Task Timers_and_keys_must_be_measured() => Poll.UntilAsync(
        async () => (await cluster.ScrapeAsync()).Where(s => s["raftactors_stream_name"] == Stream).ToLookup(s => s.Name, s => s.Value),
        values => values["raftactors_timers_pending"].ToArray() is [1, 1]
            && values["raftactors_timers_size_bytes"].ToArray() is [> 0, > 0]
            && values["raftactors_timers_overdue_seconds"].Order().ToArray() is [0, > 0]
            && values["raftactors_keys_stored"].ToArray() is [1, 1]
            && values["raftactors_keys_size_bytes"].ToArray() is [> 0, > 0]
            && values["raftactors_keys_limit_bytes"].ToArray() is [1 << 20, 1 << 20]);

    private static string Shape(Sample sample) => string.Join(
        ' ',
        sample.Labels.Except(OfPrometheus).Order(StringComparer.Ordinal)
            .Select(label => WithFixedValues.Contains(label) ? $"{label}={sample[label]}" : label).Prepend(sample.Name));

    [GeneratedRegex("raftactors_[a-z_]+")]
    private static partial Regex Names();

    [GeneratedRegex("series: '(raftactors_.*)'")]
    private static partial Regex InputSeries();

    public sealed record Tick(bool Throws = false) : ICommand<bool>;

    /// <summary>Always has one timer, which is due soon.</summary>
    public sealed class Ticker : IStateMachine<Tick>, ITimedApply<Tick, bool>
    {
        public bool Apply(Tick command, IApplyContext context)
        {
            context.Schedule("next", command, TimeSpan.FromMilliseconds(500));
            return command.Throws ? throw new InvalidOperationException("a defect") : true;
        }
    }

    public sealed class BrokenReader : IRaftReader<Tick>
    {
        public Task ReadAsync(AppliedCommand<Tick> applied, LeaderContext leader, CancellationToken cancellationToken) =>
            throw new IOException("the broker is down");
    }

    /// <summary>What has never happened has no series, so everything happens once.</summary>
    public sealed class Cluster : IAsyncLifetime
    {
        private Site Site { get; } = new(2) { Endpoints = CounterApp.MapPrometheus };

        public async Task InitializeAsync()
        {
            await Task.WhenAll(Site.Founders.Select(node => Site.StartHostAsync(
                node,
                builder =>
                {
                    CounterApp.AddPrometheus(builder);
                    builder.Services.AddRaftStream<Tick>(Stream).AddRaftReader<BrokenReader>(Stream, "broken");
                },
                (akka, _) => Site.WithRaft(akka, node, Configure).WithRaftStream<Ticker>(Stream).WithRaftLease())));
            await Site.ElectAsync();

            await using (await RaftLocks.Get(Site.System(1)).AcquireAsync("measured"))
            {
                await Site[1].GetRequiredService<RaftStream<Tick>>().ProposeOnceAsync("first", new Tick());
                await Assert.ThrowsAsync<ProposalFailedException>(
                    () => Site[1].GetRequiredService<RaftStream<Tick>>().ProposeAsync(new Tick(Throws: true)));
            }

            await Site.Stream(1, Stream).ProposeAsync(new byte[1], new ProposeOptions { Timeout = TimeSpan.Zero });
            await Poll.UntilAsync(
                ScrapeAsync, all => all.Any(s => s.Name == "raftactors_reader_failures_total" && s["reader"] == "broken"));

            // No timer fires in this mode.
            await Task.WhenAll(Site.Founders.Select(node => Site.Stream(node, Stream).EnterReadOnlyModeAsync()));
        }

        public async Task DisposeAsync() => await Site.DisposeAsync();

        internal Task<Sample[]> ScrapeAsync() => Sample.ScrapeAsync(Site.Http(1));

        private void Configure(RaftNodeOptions node)
        {
            (node.Tls, node.Hocon) = (Site.Tls($"node{node.NodeId}"), "raft-actors.stream-defaults.max-idempotency-bytes = 1MiB");
            node.BackupPath = Site.Folder.File("backups");
        }
    }
}
