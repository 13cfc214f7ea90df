using System.Collections.Concurrent;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The status of an actor system's streams for instruments that must answer at once. It is asked for in the background, and only while somebody listens; so the first reading after a listener came may be empty.
/// </summary>
internal sealed class StatusWatch(RaftStreams streams, Func<StreamStatus, WatchedMember?> describe, Task terminated)
{
    private static readonly ConcurrentDictionary<StatusWatch, bool> All = new();
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // Thousands of streams are looked at less often.
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(1);

    private readonly RaftStreams _streams = streams;
    private volatile IReadOnlyList<WatchedMember> _latest = [];
    private int _running;

    /// <summary>Shows these streams to the instruments until their actor system ends.</summary>
    public void Begin()
    {
        All[this] = true;
        _ = terminated.ContinueWith(_ => All.TryRemove(this, out bool _), TaskScheduler.Default);
        if (RaftMeter.NeedsStatus)
        {
            Wake();
        }
    }

    /// <summary>Hides these streams from the instruments although their actor system has not terminated.</summary>
    public static void End(RaftStreams streams)
    {
        foreach (StatusWatch watch in All.Keys.Where(w => w._streams == streams))
        {
            All.TryRemove(watch, out _);
        }
    }

    /// <summary>For a simulation, whose earlier runs may have ended before all their actor systems had.</summary>
    public static void EndAll() => All.Clear();

    /// <summary>What is known of all streams of this process. Never waits.</summary>
    public static IEnumerable<WatchedMember> Latest()
    {
        foreach (StatusWatch watch in All.Keys)
        {
            watch.Wake();
            foreach (WatchedMember member in watch._latest)
            {
                yield return member;
            }
        }
    }

    private void Wake()
    {
        if (Volatile.Read(ref _running) == 0 && Interlocked.Exchange(ref _running, 1) == 0)
        {
            _ = Task.Run(RefreshAsync);
        }
    }

    private async Task RefreshAsync()
    {
        try
        {
            while (RaftMeter.NeedsStatus && !terminated.IsCompleted && All.ContainsKey(this))
            {
                Task<IReadOnlyList<StreamStatus>> status = _streams.ProbeAsync();
                if (await Task.WhenAny(status, terminated).ConfigureAwait(false) == status)
                {
                    _latest = [.. (await status.ConfigureAwait(false)).Select(describe).OfType<WatchedMember>()];
                    await Task.WhenAny(Task.Delay(Pause + (PauseForEach * _latest.Count)), terminated).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            _latest = [];
            Volatile.Write(ref _running, 0);
        }
    }
}
