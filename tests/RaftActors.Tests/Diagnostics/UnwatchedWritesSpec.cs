using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Tests.Diagnostics;

/// <summary>Metrics and traces cost a write something only while somebody listens.</summary>
/// <remarks>Its listeners are process-wide: the streams of other tests would trace their writes, and send frames about them.</remarks>
[Trait("Tier", "Quick")]
[Collection(Alone.Name)]
public sealed class UnwatchedWritesSpec : IDisposable
{
    private const int Writes = 1000;

    private readonly byte[] _data = new byte[100];
    private readonly StreamLink _link = new(
        new StreamDefinition { Id = new StreamId(1), NodeId = new NodeId(1), Members = [], StateMachine = () => throw new InvalidOperationException() },
        new RaftSettings(RaftSettings.Reference()).StreamDefaults);

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private int _activities;

    public UnwatchedWritesSpec() => Activity.CurrentChanged += OnActivity;

    public void Dispose() => Activity.CurrentChanged -= OnActivity;

    [Fact]
    public void Write_must_allocate_nothing_and_begin_no_activity_while_nobody_listens()
    {
        Write(Writes);
        Assert.Equal((0, 0), (Write(Writes), _activities));

        using (ActivityListener traces = new()
        {
            ShouldListenTo = source => source.Name == RaftMeter.Name,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
        })
        {
            ActivitySource.AddActivityListener(traces);
            Assert.NotEqual(0, Write(Writes));
            Assert.InRange(_activities, Writes, int.MaxValue);
        }

        using (MeterListener metrics = new() { InstrumentPublished = Enable })
        {
            metrics.Start();
            Assert.NotEqual(0, Write(Writes));
        }

        Assert.Equal(0, Write(Writes));
    }

    private static void Enable(Instrument instrument, MeterListener listener)
    {
        if (instrument.Meter.Name == RaftMeter.Name && !instrument.IsObservable)
        {
            listener.EnableMeasurementEvents(instrument);
        }
    }

    /// <summary>What a client, the node and the state machine do with a proposal, and the journal's writes, all on this thread.</summary>
    /// <returns>The bytes that it allocated.</returns>
    private long Write(int times)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 1; i <= times; i++)
        {
            PooledProposal proposal = _link.Gate.Proposals.Take();
            proposal.Begin(_data, ProposeOptions.Default);
            ValueTask<ProposalOutcome> outcome = proposal.Outcome;
            Assert.True(_link.Gate.TryCount(proposal) && proposal.State.TryAppend());
            long began = RaftMeter.BeginJournalWrite();
            RaftMeter.JournalWritten(_link, began);
            proposal.ReleaseData();
            proposal.Commit(new LogIndex(i), new Term(1));
            Assert.True(outcome.IsCompletedSuccessfully && outcome.Result.IsCommitted);
            proposal.OnReleasedByNode();
        }

        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private void OnActivity(object? sender, ActivityChangedEventArgs change) =>
        _activities += Environment.CurrentManagedThreadId == _thread ? 1 : 0;
}
