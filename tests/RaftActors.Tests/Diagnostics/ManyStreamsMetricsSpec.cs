using System.Diagnostics.Metrics;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using RaftActors.Configuration;
using RaftActors.Features.Tables;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using Xunit;

namespace RaftActors.Tests.Diagnostics;

/// <summary>The gauges over invented statuses, as OpenTelemetry's SDK exports them with its default limits, cumulatively.</summary>
[Trait("Tier", "Quick")]
public sealed class ManyStreamsMetricsSpec : IDisposable
{
    private static readonly StreamSettings Settings = new RaftSettings(RaftSettings.Reference()).StreamDefaults;

    private readonly Meter _meter = new($"test-{Guid.NewGuid():N}", "1.0.0");
    private readonly SteppedTime _time = new();
    private readonly Exporter _exporter = new();
    private readonly MeterProvider _sdk;
    private readonly MeterParts _parts;
    private WatchedMember[] _members = [];

    public ManyStreamsMetricsSpec()
    {
        _sdk = Sdk.CreateMeterProviderBuilder().AddMeter(_meter.Name).AddReader(new BaseExportingMetricReader(_exporter)).Build();
        _parts = new MeterParts(_meter, _time);
    }

    public void Dispose()
    {
        _members = [];
        _sdk.Dispose();
        _meter.Dispose();
    }

    [Fact]
    public void Hundreds_of_streams_must_keep_all_their_series()
    {
        _ = new StatusGauges(_parts, () => _members);
        _members = Tenants(1, 302, StreamHealth.Healthy);

        ILookup<string, Point> all = Collect();

        Assert.Equal(302 * Enum.GetValues<StreamHealth>().Length, all["raftactors.health"].Count());
        Assert.Equal(Names(_members), Streams(all["raftactors.health"], 1, "healthy"));
        Assert.Equal(Names(_members), Streams(all["raftactors.queue.size"], 0, "reads"));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public void Each_of_10_000_streams_must_be_named_while_it_is_unhealthy_also_when_all_are()
    {
        _ = new StatusGauges(_parts, () => _members);
        WatchedMember declared = Member(uint.MaxValue, StreamHealth.Healthy, catalog: null);
        WatchedMember[] healthy = [.. Tenants(1, 10_000, StreamHealth.Healthy), declared];
        _members = [.. healthy];
        _members[9_000] = Member(9_001, StreamHealth.Diverged);
        _members[9_001] = _members[9_001] with { Silent = [new NodeId(2)] };
        _members[9_002] = _members[9_002] with { Status = _members[9_002].Status with { Keys = new TableUsage(9, 90, 100) } };

        ILookup<string, Point> all = Collect();
        Assert.Equal(["t/9001"], Streams(all["raftactors.health"], 1, "diverged"));
        Assert.Equal(["t/9001"], Streams(all["raftactors.state.diverged"], 1));
        Assert.Equal(["t/9002"], Streams(all["raftactors.peer.up"], 0));
        Assert.Equal(["t/9003"], Streams(all["raftactors.keys.size"], 90));
        Assert.Equal(10_001, all["raftactors.ready"].Count());
        Assert.Equal(Names([.. healthy[..(StreamGauge.DetailedMembers - 1)], declared]), Streams(all["raftactors.term"], 0));
        int instruments = 0;
        foreach (StreamHealth outage in new[] { StreamHealth.NoLeader, StreamHealth.Failed, StreamHealth.NoLeader })
        {
            (instruments, _members) = (_exporter.Instruments.Count, Tenants(1, 10_000, outage));
            all = Collect();
            Assert.Equal(Names(_members), Streams(all["raftactors.health"], 1, MemberReport.WordFor(outage)));
            Assert.Equal(Names(_members), Streams(all["raftactors.ready"], 0));
            Assert.Equal(Names(_members), Streams(all["raftactors.role"], 0, "leader"));
            Assert.Equal(10_000, Assert.Single(all["raftactors.streams"], p => p.Value > 0).Value);
        }

        // The third outage has used the series of the first.
        Assert.Equal(instruments, _exporter.Instruments.Count);

        _members = healthy;
        Assert.Equal(10_001, Streams(Collect()["raftactors.health"], 0, "noleader").Length);
        _time.Advance(StreamGauge.Linger);
        Assert.Equal(StreamGauge.DetailedMembers, Streams(Collect()["raftactors.health"], 0, "noleader").Length);
    }

    [Fact]
    public void Streams_that_are_gone_must_not_hide_new_ones()
    {
        _ = new StreamGauge(_parts, "lag", "", "", () => _members.Select(m => new MemberReadings(m.Member, [Reading.Of(1, true)])));
        for (uint round = 0; round < 8; round++)
        {
            _members = Tenants(1 + (round * 3_000), 3_000, StreamHealth.Failed);
            Assert.Equal(Names(_members), Streams(Collect()["lag"], 1));
            _time.Advance(StreamGauge.Linger);
        }

        int open = 0;
        using MeterListener listener = new() { InstrumentPublished = (i, _) => open += i.Meter.Name == _meter.Name ? 1 : 0 };
        listener.Start();
        Assert.InRange(open, 3, 4);
    }

    [Fact]
    public void Details_must_leave_instruments_for_problems_and_those_for_the_application()
    {
        int[] opened = [.. Enum.GetValues<ReadingPriority>().Select(Exhaust)];

        Assert.Equal([150, 200, 150], opened);

        int Exhaust(ReadingPriority priority)
        {
            int count = 0;
            for (; _parts.Open(priority) is { } meter; count++)
            {
                meter.Dispose();
            }

            return count;
        }
    }

    [Fact]
    public void Counter_must_lose_neither_counts_nor_tags_nor_a_declared_stream()
    {
        (Counter<long> errors, SeriesLimit limit) = (_meter.CreateCounter<long>("errors"), new SeriesLimit());
        foreach (WatchedMember one in Tenants(1, 10_000, StreamHealth.Healthy).Append(Member(20_000, StreamHealth.Healthy, catalog: null)))
        {
            errors.Add(1, limit.TagsOf(one.Member, new("error.type", "timeout")));
        }

        Point[] points = [.. Collect()["errors"]];

        Assert.Equal(10_001, points.Where(p => p.Tag == "timeout").Sum(p => p.Value));
        Assert.Equal(["t/*"], Streams(points, 8_500));
        Assert.Contains("declared", Streams(points, 1));
    }

    private static WatchedMember[] Tenants(uint first, int count, StreamHealth health) =>
        [.. Enumerable.Range(0, count).Select(i => Member(first + (uint)i, health))];

    private static WatchedMember Member(uint id, StreamHealth health, string? catalog = "t")
    {
        StreamDefinition definition = new()
        {
            Id = new StreamId(id),
            NodeId = new NodeId(1),
            Name = catalog is null ? "declared" : $"{catalog}/{id}",
            Catalog = catalog,
            Members = [],
            StateMachine = () => throw new InvalidOperationException(),
        };
        bool isHealthy = health == StreamHealth.Healthy;
        StreamStatus status = new()
        {
            Stream = definition.Id,
            Node = definition.NodeId,
            Health = health,
            IsReady = isHealthy,
            Role = isHealthy ? Role.Leader : Role.Follower,
            Peers = isHealthy ? [new StreamPeerStatus(new NodeId(2), default, default, "Replicating", true)] : [],
        };
        return new WatchedMember(new StreamContext(definition, Settings), status, default, []);
    }

    private static string[] Names(WatchedMember[] members) =>
        [.. members.Select(m => m.Member.Definition.Label).Order(StringComparer.Ordinal)];

    private static string[] Streams(IEnumerable<Point> points, long value, string? tag = null) =>
        [.. points.Where(p => p.Value == value && (tag is null || p.Tag == tag)).Select(p => p.Stream!).Order(StringComparer.Ordinal)];

    private ILookup<string, Point> Collect()
    {
        _exporter.Points.Clear();
        Assert.True(_sdk.ForceFlush());
        Assert.False(_exporter.HasOverflowed);
        return _exporter.Points.ToLookup(p => p.Instrument);
    }

    private sealed record Point(string Instrument, string? Stream, string? Tag, long Value);

    private sealed class Exporter : BaseExporter<Metric>
    {
        public List<Point> Points { get; } = [];

        public HashSet<Metric> Instruments { get; } = [];

        public bool HasOverflowed { get; private set; }

        public override ExportResult Export(in Batch<Metric> batch)
        {
            foreach (Metric metric in batch)
            {
                Instruments.Add(metric);
                foreach (ref readonly MetricPoint point in metric.GetMetricPoints())
                {
                    (string? stream, string? more) = (null, null);
                    foreach ((string key, object? value) in point.Tags)
                    {
                        HasOverflowed |= key == "otel.metric.overflow";
                        stream = key == StreamContext.StreamTag ? (string?)value : stream;
                        more = key is StreamContext.StreamTag or StreamContext.NodeTag ? more : value?.ToString();
                    }

                    long last = metric.MetricType == MetricType.LongSum ? point.GetSumLong() : point.GetGaugeLastValueLong();
                    Points.Add(new Point(metric.Name, stream, more, last));
                }
            }

            return ExportResult.Success;
        }
    }

    private sealed class SteppedTime : TimeProvider
    {
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks;

        public void Advance(TimeSpan by) => _ticks += by.Ticks;
    }
}
