using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Collects all spans and metrics, as OpenTelemetry does. The runtime then also sends trace contexts with its entries.</summary>
internal sealed class Telemetry : IDisposable
{
    private const string Source = "RaftActors";

    private readonly ActivityListener _spans;
    private readonly MeterListener _metrics = new();
    private readonly HashSet<ActivitySpanId> _proposals = [];
    private int _appends;

    public Telemetry()
    {
        ActivitySource.AddActivityListener(_spans = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Source,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStarted = OnStarted,
        });
        _metrics.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == Source)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _metrics.Start();
    }

    public void Scrape() => _metrics.RecordObservableInstruments();

    public void Verify() => ViolationException.ThrowUnless(_appends > 0, "wrong spans", () => "no append has been traced");

    public void Dispose()
    {
        _spans.Dispose();
        _metrics.Dispose();
    }

    private void OnStarted(Activity span)
    {
        if (span.OperationName != "raftactors.append")
        {
            _proposals.Add(span.SpanId);
            return;
        }

        _appends++;
        ViolationException.ThrowUnless(_proposals.Contains(span.ParentSpanId), "wrong spans", () => "an append belongs to no proposal");
    }
}
