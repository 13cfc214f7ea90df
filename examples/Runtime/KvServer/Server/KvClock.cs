using KvServer.State;
using RaftActors;

namespace KvServer.Server;

/// <summary>
/// The time that goes into log entries, in milliseconds since 1970, UTC: near this node's clock, but never far from what the state has
/// reached.
/// </summary>
internal sealed class KvClock
{
    private readonly ReplicatedClock _clock;
    private readonly KvDatabase _database;
    private readonly TimeProvider _time;

    public KvClock(ServerOptions options, KvDatabase database)
    {
        _time = options.Time;
        _database = database;
        _clock = new ReplicatedClock(options.Time, text => options.Warn($"Expiry of keys: {text} (RAFT CLOCK SET)."));
        database.ClockMoved = Applied;
        Applied(database.Read(0, static (store, _) => store.Clock));
    }

    /// <summary>What this node's own clock says.</summary>
    public long Here => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Milliseconds that the replicated clock is ahead of this node's.</summary>
    public long Ahead => (long)_clock.Ahead.TotalMilliseconds;

    public long Now() => _clock.Now(_database.Leads).ToUnixTimeMilliseconds();

    private void Applied(long clock)
    {
        // A state that has seen no entry yet has no time.
        if (clock > 0)
        {
            _clock.Applied(DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(clock, KvFormat.LastClock)));
        }
    }
}
