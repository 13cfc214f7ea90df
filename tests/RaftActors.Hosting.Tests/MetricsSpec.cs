using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>What a collector sees of a running stream.</summary>
[Trait("Tier", "Quick")]
public sealed class MetricsSpec
{
    private const string StreamName = "measured";

    // Instrument, with the value of its own attribute if it has one; then the last measurement.
    private readonly ConcurrentDictionary<string, double> _seen = new();

    [Fact]
    public async Task Listener_must_see_the_instruments_of_a_running_stream()
    {
        using MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument.Meter.Name == "RaftActors")
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Note(instrument, value, tags));
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Note(instrument, value, tags));
        listener.Start();

        await using HostCluster node = await CounterApp.StartAloneAsync(StreamName);
        Assert.Equal(3, await node.Counter(1, StreamName).ProposeAsync(new Add(3)));
        Assert.IsType<ProposalRefused>(
            await node.Stream(1, StreamName).ProposeAsync(new byte[1], new ProposeOptions { Timeout = TimeSpan.Zero }));
        Assert.IsType<SnapshotCompleted>(await node.Stream(1, StreamName).TakeSnapshotAsync());
        StreamStatus status = await node.Stream(1, StreamName).GetStatusAsync();

        // The status is read in the background, so it can arrive between two instruments of one collection, or show a write in progress.
        await Poll.UntilAsync(() =>
        {
            listener.RecordObservableInstruments();
            return _seen.GetValueOrDefault("raftactors.commit.index") >= status.CommitIndex.Value && IsIdle();
        });

        Assert.Equal(1, _seen["raftactors.role leader"]);
        Assert.Equal(0, _seen["raftactors.role follower"]);
        Assert.Equal(status.Term.Value, _seen["raftactors.term"]);
        Assert.Equal(1, _seen["raftactors.ready"]);
        Assert.Equal(1, _seen["raftactors.leader.changes"]);
        Assert.Equal(1, _seen["raftactors.proposal.errors invalid"]);
        Assert.InRange(_seen["raftactors.proposal.duration"], 1e-6, 60);
        Assert.InRange(_seen["raftactors.journal.write.duration"], 0, 60);
        Assert.InRange(_seen["raftactors.snapshot.duration"], 0, 60);
        Assert.InRange(_seen["raftactors.snapshot.size"], 1, 10_000);

        bool IsIdle()
        {
            listener.RecordObservableInstruments();
            return Array.TrueForAll(["commit.lag", "apply.lag", "queue.size journal_writes"], name => _seen[$"raftactors.{name}"] == 0);
        }
    }

    [Fact]
    public async Task Trace_must_contain_a_proposal_below_the_request_that_made_it()
    {
        ConcurrentQueue<Activity> ended = new();
        using ActivityListener listener = Spans.Listen(ended);
        await using HostCluster node = await CounterApp.StartAloneAsync("traced");
        using Activity request = new Activity("request").SetIdFormat(ActivityIdFormat.W3C).Start();
        await node.Counter(1, "traced").ProposeAsync(new Add(1));

        Predicate<Activity> isProposal = a => a.TraceId == request.TraceId && a.OperationName == "raftactors.propose";
        await Poll.UntilAsync(() => ended.Any(isProposal.Invoke));
        Activity proposal = Assert.Single(ended, isProposal);
        Assert.Equal(request.SpanId, proposal.ParentSpanId);
        Assert.Equal("traced", proposal.GetTagItem("raftactors.stream.name"));
    }

    // Other tests run streams of their own meanwhile.
    private void Note(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (tags[0].Value is StreamName)
        {
            _seen[tags.Length > 2 ? $"{instrument.Name} {tags[2].Value}" : instrument.Name] = value;
        }
    }
}
