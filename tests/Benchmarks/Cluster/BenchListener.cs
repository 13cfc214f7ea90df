using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace RaftActors.Bench;

/// <summary>Whom a node tells of its writes: somebody who takes every measurement, or every span, and does nothing with it.</summary>
internal static class BenchListener
{
    public const string Nobody = "nobody";
    public const string Metrics = "metrics";
    public const string Traces = "traces";

    private const string Name = "RaftActors";

    /// <summary>Listens until the process ends, or until this is disposed.</summary>
    public static IDisposable? Begin(string? who) => who switch
    {
        Metrics => ToMetrics(),
        Traces => ToTraces(),
        _ => null,
    };

    private static MeterListener ToMetrics()
    {
        MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (instrument.Meter.Name == Name)
                {
                    self.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>(static (_, _, _, _) => { });
        listener.SetMeasurementEventCallback<double>(static (_, _, _, _) => { });
        listener.Start();
        return listener;
    }

    private static ActivityListener ToTraces()
    {
        ActivityListener listener = new()
        {
            ShouldListenTo = static source => source.Name == Name,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }
}
