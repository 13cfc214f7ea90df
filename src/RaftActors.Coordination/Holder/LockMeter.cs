using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;

namespace RaftActors.Coordination.Holder;

/// <summary>The leases and locks of this process in the meter "RaftActors", by actor system.</summary>
internal static class LockMeter
{
    private static readonly ConcurrentDictionary<LockClient, string> Clients = new();
    private static readonly Meter Meter = new("RaftActors", typeof(LockMeter).Assembly.GetName().Version?.ToString(3));

    static LockMeter()
    {
        Meter.CreateObservableGauge("raftactors.locks.held", () => Sum(c => c.Held), "{lock}", "Leases and locks that this node holds.");
        Meter.CreateObservableGauge(
            "raftactors.locks.waiting", () => Sum(c => c.Waiting), "{lock}", "Callers on this node that wait for a lease or lock.");

        // Observed, so that it is exported as 0 before the first loss, which an alert on its increase would otherwise miss.
        Meter.CreateObservableCounter(
            "raftactors.locks.lost", () => Sum(c => c.Lost), "{lock}", "Leases and locks that this node has lost.");
    }

    /// <summary>Reports a client until its actor system has terminated.</summary>
    public static void Observe(LockClient client, ActorSystem system)
    {
        Clients[client] = system.Name;
        _ = system.WhenTerminated.ContinueWith(_ => Clients.TryRemove(client, out string? _), TaskScheduler.Default);
    }

    private static IEnumerable<Measurement<long>> Sum(Func<LockCounts, long> value) => Clients
        .GroupBy(client => client.Value, client => value(client.Key.Count()))
        .Select(system => new Measurement<long>(system.Sum(), new KeyValuePair<string, object?>("raftactors.system.name", system.Key)));
}

/// <param name="Held">Leases and locks.</param>
/// <param name="Waiting">Claims that are not decided yet.</param>
/// <param name="Lost">Since the start. Those that a shutdown has revoked do not count.</param>
internal readonly record struct LockCounts(int Held, int Waiting, long Lost);
