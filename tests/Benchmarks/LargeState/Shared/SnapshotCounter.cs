using System.Diagnostics.Metrics;

namespace LargeState;

/// <summary>Counts the snapshots that this process takes. The stream's status cannot tell them from those that it receives.</summary>
internal sealed class SnapshotCounter : IDisposable
{
    private readonly MeterListener _listener = new();
    private long _count;
    private long _bytes;

    public SnapshotCounter()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name is "raftactors.snapshot.duration" or "raftactors.snapshot.size")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };

        // The sync of a state on disk has a duration, but no size.
        _listener.SetMeasurementEventCallback<double>((_, _, _, _) => Interlocked.Increment(ref _count));
        _listener.SetMeasurementEventCallback<long>((_, bytes, _, _) => Volatile.Write(ref _bytes, bytes));
        _listener.Start();
    }

    public long Count => Volatile.Read(ref _count);

    /// <summary>The size of the latest one.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public void Dispose() => _listener.Dispose();
}
