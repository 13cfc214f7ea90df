namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Batches, windows and caches so small that a light load meets their limits.</summary>
internal static class TinySettings
{
    public const string DiskTimeout = "raft-actors.journal.wal.circuit-breaker.call-timeout = 3s";

    // A leader that hands over during a slow query is then not ready, which the callers of a mistake do not accept.
    private const string Margin = "catch-up-margin = 2";

    private const string Throttle = "snapshot-bytes-per-second = 512KiB";

    private static readonly string[] All =
    [
        "max-batch-entries = 2", "max-append-bytes = 1KiB", "max-in-flight-appends = 1", "in-memory-tail-entries = 2",
        "in-memory-tail-spare = 0", "apply-window-entries = 1", "max-journal-reads = 1", "snapshot-block-bytes = 4KiB",
        "max-snapshot-transfers = 1", Margin,
        "state-check-interval = 1s", "quiesce-after = 2s", "compression = lz4, compression-threshold = 64", "lease-reads.enabled = on",
        "apply-before-own-disk = on", "spare-appends-from-rate = 1", "snapshot-by-time = on, snapshot-interval = 7s",
        Throttle, "snapshot-every-bytes = 100KiB",
    ];

    // A member that lags at all needs a snapshot.
    private static readonly string[] NoReserve = ["snapshot-reserved-entries = 0", "snapshot-reserved-for-peers = 0"];

    // These refuse or delay innocent requests, so they are only for lives without the callers of a mistake or a failed node.
    private static readonly string[] Limits =
    [
        "max-uncommitted-entries = 16", "max-waiting-for-leader = 8", "max-session-results = 8", "session-timeout = 4s",
        "max-unapplied-entries = 16", "pace-lag-entries = 20",
    ];

    private static readonly string[] OfPlugins =
    [
        "raft-actors.journal.wal.direct-io = off", "raft-actors.journal.wal.max-batch-bytes = 4KiB",
        "raft-actors.journal.wal.rewrite-garbage-ratio = 0.1", "raft-actors.journal.wal.max-concurrent-replays = 1",
        "akka.persistence.journal.raft.serializer = json", "akka.cluster.sharding.snapshot-after = 3",
        "akka.persistence.query.journal.raft.write-plugin = akka.persistence.journal.raft", "raft-actors.journal.wal.fsync = full",
    ];

    private static readonly string[] Timeouts = [DiskTimeout, "akka.persistence.raft.timeout = 3s"];

    private static readonly string[] ReplayFilters = ["off", "warn", "fail", "repair-by-discard-old"];

    /// <summary>Returns HOCON with about half of them.</summary>
    public static string Draw(Plan plan, Trace trace)
    {
        Random random = RandomPlans.RandomOf(~plan.Seed);
        string[] unfit = plan.Steps.Any(step => step.Procedure > Procedure.Storm) ? [Margin, .. Limits, .. Timeouts] : [];
        string[] needed = plan.Has(Procedure.LoseAnswers) ? [.. Limits, .. NoReserve] : [];
        List<string> drawn = [.. All.Concat(NoReserve).Concat(Limits).Where(_ => random.Next(2) == 0).Union(needed).Except(unfit)];
        if (drawn.Contains(NoReserve[1]))
        {
            // The leader would compact its log during each slow transfer, so the member would never catch up.
            drawn.Remove(Throttle);
        }

        string[] lines =
        [
            $"raft-actors.stream-defaults {{ {string.Join(", ", drawn)} }}",
            .. OfPlugins.Concat(Timeouts).Where(_ => random.Next(2) == 0).Except(unfit),
            "raft-actors.journal.allow-repairing-replay-filter = on",
            $"raft-actors.journal.wal.replay-filter.mode = {random.GetItems(ReplayFilters, 1)[0]}",
        ];
        string hocon = string.Join('\n', lines);
        trace.Note(hocon);
        return hocon;
    }
}
