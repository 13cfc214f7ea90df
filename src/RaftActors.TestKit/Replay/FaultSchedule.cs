using System.Collections.Immutable;
using Akka.Configuration;

namespace RaftActors.TestKit.Replay;

/// <summary>Everything that decides a run of a <see cref="LocalCluster"/> under faults: the same schedule gives the same run.</summary>
/// <param name="Seed">The seed of all random choices.</param>
internal record FaultSchedule(ulong Seed)
{
    // Short timeouts, so that a run of a few seconds has several elections. Snapshots are taken only on demand.
    private const string Settings = """
        election-timeout-min = 150ms
        election-timeout-max = 300ms
        heartbeat-interval = 30ms
        vote-retry-interval = 30ms
        priority-switch-after = 600ms
        pre-vote = on
        check-quorum = on
        full-consensus = off
        apply-before-own-disk = off
        catch-up-margin = 5
        catch-up-timeout = 1200ms
        client-timeout = 1s
        in-memory-tail-entries = 100000
        in-memory-tail-bytes = 64MiB
        in-memory-tail-spare = 1MiB
        coalesce-appends-below = 0
        coalesce-appends-round-trip = 1s
        spare-appends-below = 0
        spare-appends-from-rate = 0
        spare-appends-for = 5ms
        max-in-flight-appends = 4
        snapshot-every-entries = 0
        snapshot-reserved-entries = 0
        snapshot-retry-interval = 100ms
        restart-backoff-min = 20ms
        restart-backoff-max = 200ms
        stop-timeout = 300ms
        """;

    /// <summary>How long faults are injected. A fault-free period follows, in which the cluster must recover.</summary>
    public TimeSpan HostileTime { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Faults to leave out, numbered from 1 in the order in which they come up.</summary>
    public ImmutableHashSet<int> WithoutFaults { get; init; } = [];

    /// <summary>An application's commands to leave out, numbered likewise.</summary>
    public ImmutableHashSet<int> WithoutRequests { get; init; } = [];

    /// <summary>The cluster of the run, without a state machine.</summary>
    public virtual LocalClusterOptions ToOptions() => new()
    {
        Seed = Seed,
        Network = new LocalNetworkOptions { MinDelay = TimeSpan.FromMilliseconds(0.5) },
        Journal = new LocalJournalOptions { MaxDelay = TimeSpan.FromMilliseconds(2) },
        Settings = ConfigurationFactory.ParseString(Settings),
    };
}
