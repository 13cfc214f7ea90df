using Akka.Event;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>What a leader may be busy with before passive nodes have to wait (DCF: FLOW_CONTROL_*_THRESHOLD); 0: no bound.</summary>
internal readonly record struct PacingThresholds(long CpuPercent, long Queue, long DiskMicroseconds)
{
    public bool AreOff => this is { CpuPercent: 0, Queue: 0, DiskMicroseconds: 0 };
}

/// <summary>
/// Holds the log back from the passive members of the streams that this node leads, for as long as it is too busy: voters and clients come
/// first. Passive members get what they lack afterwards.
/// </summary>
internal sealed class PassivePacing(Func<IEnumerable<RaftStream>> streams, Func<PacingThresholds> thresholds, ILoggingAdapter log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    // Longer than the interval, so that it does not end in between; short, so that a node that ends in it holds nobody back for long.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(4);

    private readonly Dictionary<(StreamId Stream, NodeId Node), long> _heldAt = [];
    private TimeSpan _processorTime;
    private long _measuredAt;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using PeriodicTimer timer = new(Interval);
        try
        {
            while (await timer.WaitForNextTickAsync(cancellationToken).ConfigureAwait(false))
            {
                long cpu = MeasureProcessor();
                PacingThresholds bounds = thresholds();
                if (bounds.AreOff && _heldAt.Count == 0)
                {
                    continue;
                }

                foreach (RaftStream stream in streams())
                {
                    try
                    {
                        await PaceAsync(stream, bounds, cpu, cancellationToken).ConfigureAwait(false);
                    }
                    catch (Exception e) when (e is not OperationCanceledException)
                    {
                        // A pause ends by itself, and the next look comes soon.
                        LogLines.NotPaced(log, stream.Id, e.Message);
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The node stops.
        }
    }

    /// <summary>Why passive nodes wait; null when they do not.</summary>
    internal static string? WhyBusy(PacingThresholds bounds, long cpuPercent, QueueSizes queues)
    {
        double disk = queues.JournalWriteTime.TotalMicroseconds;
        return bounds.CpuPercent > 0 && cpuPercent > bounds.CpuPercent ? $"this process uses {cpuPercent} % of the processors"
            : bounds.Queue > 0 && queues.Waiters > bounds.Queue ? $"{queues.Waiters} writes are in flight"
            : bounds.DiskMicroseconds > 0 && disk > bounds.DiskMicroseconds ? $"the disk needs {disk:0} us for a write"
            : null;
    }

    private async Task PaceAsync(RaftStream stream, PacingThresholds bounds, long cpu, CancellationToken cancellationToken)
    {
        StreamStatus status = await stream.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        string? why = status.Role == Role.Leader ? WhyBusy(bounds, cpu, status.Queues) : null;
        foreach (Member member in status.Membership.Members.Where(m => m.Kind == MemberKind.Learner))
        {
            (StreamId, NodeId) key = (stream.Id, member.Id);
            bool isHeld = _heldAt.TryGetValue(key, out long since);
            if (why is not null && (!isHeld || Environment.TickCount64 - since > (Pause - (2 * Interval)).TotalMilliseconds))
            {
                await stream.PauseReplicationAsync(member.Id, Pause, cancellationToken).ConfigureAwait(false);
                _heldAt[key] = Environment.TickCount64;
                if (!isHeld)
                {
                    LogLines.PassiveNodeWaits(log, stream.Id, member.Id, why);
                }
            }
            else if (why is null && isHeld)
            {
                _heldAt.Remove(key);
                await stream.PauseReplicationAsync(member.Id, TimeSpan.Zero, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Percent of all processors that this process used since the last call.</summary>
    private long MeasureProcessor()
    {
        TimeSpan used = Environment.CpuUsage.TotalTime;
        long now = Environment.TickCount64;
        double elapsed = Math.Max(1, now - _measuredAt) * Environment.ProcessorCount;
        long percent = _measuredAt == 0 ? 0 : (long)((used - _processorTime).TotalMilliseconds * 100 / elapsed);
        _processorTime = used;
        _measuredAt = now;
        return percent;
    }
}
