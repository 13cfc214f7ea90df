using System.Collections.Concurrent;
using Akka.Actor;
using RaftActors.Administration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// The <see cref="LongRequest"/>s of one kind that a node is serving. A request is disposed once: when it is closed, or when its sender
/// has been silent for <see cref="IdleTimeout"/>. Thread-safe, but only the supervisor may open requests, so that the limit holds.
/// </summary>
internal sealed class OpenRequests<T>(IScheduler scheduler, int limit, TimeSpan idleTimeout)
    where T : class, IDisposable
{
    // Silence is counted in checks, so that a pause of this process does not count as the sender's silence.
    private const int ChecksPerTimeout = 4;

    private readonly ConcurrentDictionary<string, Entry> _open = new(StringComparer.Ordinal);

    public TimeSpan IdleTimeout { get; set; } = idleTimeout;

    /// <summary>Creates a request under an unused id. Null if the limit is reached.</summary>
    public T? Open(string id, Func<T> create)
    {
        if (_open.Count >= limit)
        {
            return null;
        }

        Entry entry = _open[id] = new(create(), new Cancelable(scheduler));
        scheduler.Advanced.ScheduleRepeatedly(IdleTimeout / ChecksPerTimeout, IdleTimeout / ChecksPerTimeout, Check, entry.Checks);
        return entry.Request;

        void Check()
        {
            if (Interlocked.Increment(ref entry.IdleChecks) > ChecksPerTimeout)
            {
                Close(id);
            }
        }
    }

    /// <summary>Finds a request for its sender, which restarts its idle time. Null if it is not open.</summary>
    public T? Find(string id)
    {
        if (_open.TryGetValue(id, out Entry? entry))
        {
            Volatile.Write(ref entry.IdleChecks, 0);
        }

        return entry?.Request;
    }

    /// <summary>Ends a request if it is open, and returns the reply to <c>end</c>.</summary>
    public AdminReply Close(string id)
    {
        if (_open.TryRemove(id, out Entry? entry))
        {
            entry.Checks.Cancel();
            entry.Request.Dispose();
        }

        return new AdminReply(true, []);
    }

    private sealed record Entry(T Request, ICancelable Checks)
    {
        public int IdleChecks;
    }
}
