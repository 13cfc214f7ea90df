using System.Collections.Concurrent;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The status of an actor system's streams for instruments that must answer at once. It is asked for in the background, and only while somebody listens; so the first reading after a listener came may be empty.
/// </summary>
internal sealed class StatusWatch
{
    private const int SilentTimeouts = 4;

    private static readonly ConcurrentDictionary<StatusWatch, bool> All = new();
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // Thousands of streams are looked at less often.
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(1);

    private readonly RaftStreams _streams;
    private readonly Task _terminated;
    private volatile IReadOnlyList<WatchedMember> _latest = [];
    private int _running;

    private StatusWatch(RaftStreams streams, Task terminated)
    {
        _streams = streams;
        _terminated = terminated;
    }

    /// <summary>Shows these streams to the instruments until their actor system ends.</summary>
    public static void Begin(RaftStreams streams, Task terminated)
    {
        StatusWatch watch = new(streams, terminated);
        All[watch] = true;
        _ = terminated.ContinueWith(_ => All.TryRemove(watch, out bool _), TaskScheduler.Default);
        if (RaftMeter.NeedsStatus)
        {
            watch.Wake();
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

    /// <summary>Null for a member that has been stopped meanwhile.</summary>
    private WatchedMember? Describe(StreamStatus status)
    {
        StreamContext member;
        PublishedStatus published;
        try
        {
            RaftStream stream = _streams.GetStream(status.Stream, status.Node);
            (member, published) = (stream.Link, stream.Link.Status);
        }
        catch (StreamNotFoundException)
        {
            return null;
        }

        // The transport cannot tell: it knows nothing of a stream that has stopped on a running node. Quiesced peers are heard too.
        RaftClock clock = _streams.Environment.Clock;
        TimeSpan heardSince = clock.Now - (member.Settings.ElectionTimeoutMax * SilentTimeouts);
        NodeId[] silent = [.. status.Peers.Select(p => p.Node).Where(peer => published.Peer(peer).HeardAt < heardSince)];
        return new WatchedMember(member, status, clock.Date, silent) { Resources = _streams.Environment.Resources };
    }

    private async Task RefreshAsync()
    {
        try
        {
            while (RaftMeter.NeedsStatus && !_terminated.IsCompleted && All.ContainsKey(this))
            {
                Task<IReadOnlyList<StreamStatus>> status = _streams.ProbeAsync();
                if (await Task.WhenAny(status, _terminated).ConfigureAwait(false) == status)
                {
                    _latest = [.. (await status.ConfigureAwait(false)).Select(Describe).OfType<WatchedMember>()];
                    await Task.WhenAny(Task.Delay(Pause + (PauseForEach * _latest.Count)), _terminated).ConfigureAwait(false);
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
