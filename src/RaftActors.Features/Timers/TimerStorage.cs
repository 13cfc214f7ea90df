namespace RaftActors.Features.Timers;

/// <summary>Where a <see cref="TimerTable"/> keeps its timers, and the numbers that it maintains about them.</summary>
internal abstract class TimerStorage
{
    public long LastId { get; set; }

    public long Bytes { get; set; }

    public ulong Digest { get; set; }

    /// <summary>How many timers have the due time <see cref="PendingTimer.Failed"/>.</summary>
    public long FailedCount { get; set; }

    /// <summary>Null without timers.</summary>
    public abstract TimerOrder? Earliest { get; }

    public abstract (TimerOrder Order, int Size)? Find(string key);

    /// <summary>The key must not be in use.</summary>
    public abstract void Add(PendingTimer timer);

    /// <summary>Removes a timer that was found.</summary>
    public abstract void Remove(string key, TimerOrder order);

    /// <summary>The timers from a place on that are due at a time, in order. They are read as far as they are enumerated.</summary>
    public abstract IEnumerable<PendingTimer> Due(long now, TimerOrder from);
}
