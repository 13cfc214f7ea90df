using Akka.Configuration;
using RaftActors.Features;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Configuration;

/// <summary>
/// The validated settings of one stream: <c>raft-actors.stream-defaults</c> and the definition's overrides. reference.conf explains each
/// setting and its trade-off.
/// </summary>
public sealed record StreamSettings
{
    private const int MaxCompressionLevel = 22;

    // Null for auto.
    private readonly int? _snapshotEveryEntries;
    private readonly long? _snapshotEveryBytes;
    private readonly long? _maxIdempotencyBytes;
    private readonly long? _maxTimerBytes;

    /// <summary><c>election-timeout-min</c>.</summary>
    [Setting]
    public required TimeSpan ElectionTimeoutMin { get; init; }

    /// <summary><c>election-timeout-max</c>.</summary>
    [Setting]
    public required TimeSpan ElectionTimeoutMax { get; init; }

    /// <summary><c>heartbeat-interval</c>.</summary>
    [Setting]
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary><c>quiesce-after</c>; zero for never.</summary>
    [Setting(Min = 0)]
    public TimeSpan QuiesceAfter { get; init; }

    /// <summary><c>vote-retry-interval</c>.</summary>
    [Setting]
    public required TimeSpan VoteRetryInterval { get; init; }

    /// <summary><c>pre-vote</c>.</summary>
    [Setting]
    public required bool PreVote { get; init; }

    /// <summary><c>check-quorum</c>.</summary>
    [Setting]
    public required bool CheckQuorum { get; init; }

    /// <summary><c>wait-for-all-founders</c>.</summary>
    [Setting]
    public bool WaitForAllFounders { get; init; }

    /// <summary><c>heal-empty-disks</c>.</summary>
    [Setting]
    public bool HealEmptyDisks { get; init; }

    /// <summary><c>full-consensus</c>.</summary>
    [Setting]
    public required bool FullConsensus { get; init; }

    /// <summary><c>apply-before-own-disk</c>.</summary>
    [Setting]
    public required bool ApplyBeforeOwnDisk { get; init; }

    /// <summary><c>manual-election</c>.</summary>
    [Setting]
    public required bool ManualElection { get; init; }

    /// <summary><c>lease-reads.enabled</c>.</summary>
    [Setting("lease-reads.enabled")]
    public required bool LeaseReads { get; init; }

    /// <summary><c>lease-reads.max-clock-drift</c>.</summary>
    [Setting("lease-reads.max-clock-drift")]
    public required double MaxClockDrift { get; init; }

    /// <summary><c>priority-switch-after</c>.</summary>
    [Setting(Min = 0)]
    public required TimeSpan PrioritySwitchAfter { get; init; }

    /// <summary><c>catch-up-margin</c>.</summary>
    [Setting(Min = 0)]
    public required int CatchUpMargin { get; init; }

    /// <summary><c>catch-up-rounds</c>.</summary>
    [Setting]
    public required int CatchUpRounds { get; init; }

    /// <summary><c>catch-up-timeout</c>.</summary>
    [Setting]
    public required TimeSpan CatchUpTimeout { get; init; }

    /// <summary><c>client-timeout</c>.</summary>
    [Setting]
    public required TimeSpan ClientTimeout { get; init; }

    /// <summary><c>max-entry-size</c>.</summary>
    [Setting(IsSize = true, Max = 1 << 30)]
    public required int MaxEntrySize { get; init; }

    /// <summary><c>max-batch-entries</c>.</summary>
    [Setting]
    public required int MaxBatchEntries { get; init; }

    /// <summary><c>max-batch-bytes</c>.</summary>
    [Setting(IsSize = true, Max = 1 << 30)]
    public required int MaxBatchBytes { get; init; }

    /// <summary><c>max-append-bytes</c>.</summary>
    [Setting(IsSize = true, Max = 1 << 30)]
    public required int MaxAppendBytes { get; init; }

    /// <summary><c>max-in-flight-appends</c>.</summary>
    [Setting]
    public required int MaxInFlightAppends { get; init; }

    /// <summary><c>max-in-flight-bytes</c>.</summary>
    [Setting(IsSize = true)]
    public required long MaxInFlightBytes { get; init; }

    /// <summary><c>coalesce-appends-below</c>; 0: never.</summary>
    [Setting(IsSize = true, Min = 0, Max = 1 << 30)]
    public required int CoalesceAppendsBelow { get; init; }

    /// <summary><c>coalesce-appends-round-trip</c>.</summary>
    [Setting]
    public required TimeSpan CoalesceAppendsRoundTrip { get; init; }

    /// <summary><c>spare-appends-below</c>; 0 disables deferred batches.</summary>
    [Setting(IsSize = true, Min = 0, Max = 1 << 30)]
    public required int SpareAppendsBelow { get; init; }

    /// <summary><c>spare-appends-for</c>.</summary>
    [Setting]
    public required TimeSpan SpareAppendsFor { get; init; }

    /// <summary><c>spare-appends-from-rate</c>, in batches a second; 0: at any load.</summary>
    [Setting(Min = 0)]
    public int SpareAppendsFromRate { get; init; }

    /// <summary><c>max-uncommitted-entries</c>.</summary>
    [Setting]
    public required int MaxUncommittedEntries { get; init; }

    /// <summary><c>max-uncommitted-bytes</c>.</summary>
    [Setting(IsSize = true)]
    public required long MaxUncommittedBytes { get; init; }

    /// <summary><c>max-open-requests</c>.</summary>
    [Setting]
    public required int MaxOpenRequests { get; init; }

    /// <summary><c>max-waiting-for-leader</c>.</summary>
    [Setting(Min = 0)]
    public required int MaxWaitingForLeader { get; init; }

    /// <summary><c>max-unapplied-entries</c>.</summary>
    [Setting]
    public required int MaxUnappliedEntries { get; init; }

    /// <summary><c>max-unapplied-bytes</c>.</summary>
    [Setting(IsSize = true)]
    public required long MaxUnappliedBytes { get; init; }

    /// <summary><c>in-memory-tail-entries</c>.</summary>
    [Setting]
    public required int InMemoryTailEntries { get; init; }

    /// <summary><c>in-memory-tail-bytes</c>.</summary>
    [Setting(IsSize = true)]
    public required long InMemoryTailBytes { get; init; }

    /// <summary><c>in-memory-tail-spare</c>.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long InMemoryTailSpare { get; init; }

    /// <summary><c>compression</c>.</summary>
    [Setting]
    public required CompressionAlgorithm Compression { get; init; }

    /// <summary><c>compression-threshold</c>.</summary>
    [Setting(IsSize = true, Min = 64, Max = 1 << 30)]
    public required int CompressionThreshold { get; init; }

    /// <summary><c>compression-level</c>.</summary>
    [Setting]
    public required int CompressionLevel { get; init; }

    /// <summary><c>max-journal-reads</c>.</summary>
    [Setting]
    public required int MaxJournalReads { get; init; }

    /// <summary><c>max-replication-pause</c>.</summary>
    [Setting]
    public required TimeSpan MaxReplicationPause { get; init; }

    /// <summary><c>pace-lag-entries</c>; 0 for no bound.</summary>
    [Setting(Min = 0)]
    public required int PaceLagEntries { get; init; }

    /// <summary><c>pace-lag-bytes</c>; 0 for no bound.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long PaceLagBytes { get; init; }

    /// <summary><c>pace-lag-time</c>; zero for no bound.</summary>
    [Setting(Min = 0)]
    public required TimeSpan PaceLagTime { get; init; }

    /// <summary><c>snapshot-spread</c>.</summary>
    [Setting]
    public required double SnapshotSpread { get; init; }

    /// <summary><c>pace-apply-time</c>; zero for no bound.</summary>
    [Setting(Min = 0)]
    public required TimeSpan PaceApplyTime { get; init; }

    /// <summary><c>state-machine-dispatcher</c>.</summary>
    [Setting]
    public required string StateMachineDispatcher { get; init; }

    /// <summary><c>apply-window-entries</c>.</summary>
    [Setting]
    public required int ApplyWindowEntries { get; init; }

    /// <summary><c>max-journal-write-bytes</c>.</summary>
    [Setting(IsSize = true, Max = 1 << 30)]
    public required int MaxJournalWriteBytes { get; init; }

    /// <summary><c>max-user-message-size</c>.</summary>
    [Setting(IsSize = true, Max = 1 << 30)]
    public required int MaxUserMessageSize { get; init; }

    /// <summary><c>user-message-queue-bytes</c>.</summary>
    [Setting(IsSize = true, Min = 1024)]
    public required long UserMessageQueueBytes { get; init; }

    /// <summary><c>restart-backoff-min</c>.</summary>
    [Setting]
    public required TimeSpan RestartBackoffMin { get; init; }

    /// <summary><c>restart-backoff-max</c>.</summary>
    [Setting]
    public required TimeSpan RestartBackoffMax { get; init; }

    /// <summary><c>stop-timeout</c>.</summary>
    [Setting]
    public required TimeSpan StopTimeout { get; init; }

    /// <summary><c>snapshot-every-entries</c>; 0 for never. For <c>auto</c>, it returns the threshold of a small state.</summary>
    [Setting(Min = 0, AllowsAuto = true)]
    public required int SnapshotEveryEntries
    {
        get => _snapshotEveryEntries ?? 100_000;
        init => _snapshotEveryEntries = value;
    }

    /// <summary><c>snapshot-every-bytes</c>; 0 for never. For <c>auto</c>, it returns the threshold of a small state.</summary>
    [Setting(IsSize = true, Min = 0, AllowsAuto = true)]
    public required long SnapshotEveryBytes
    {
        get => _snapshotEveryBytes ?? 256 << 20;
        init => _snapshotEveryBytes = value;
    }

    /// <summary><c>snapshot-small-after</c>; 0 for never.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long SnapshotSmallAfter { get; init; }

    /// <summary><c>snapshot-interval</c>; zero for never.</summary>
    public required TimeSpan SnapshotInterval { get; init; }

    /// <summary><c>snapshot-reserved-entries</c>.</summary>
    [Setting(Min = 0)]
    public required int SnapshotReservedEntries { get; init; }

    /// <summary><c>snapshot-reserved-bytes</c>.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long SnapshotReservedBytes { get; init; }

    /// <summary><c>snapshot-reserved-for-peers</c>.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long SnapshotReservedForPeers { get; init; }

    /// <summary><c>snapshot-block-bytes</c>.</summary>
    [Setting(IsSize = true, Min = 1024, Max = 1 << 28)]
    public required int SnapshotBlockBytes { get; init; }

    /// <summary><c>snapshot-timeout</c>.</summary>
    [Setting]
    public required TimeSpan SnapshotTimeout { get; init; }

    /// <summary><c>snapshot-retry-interval</c>.</summary>
    [Setting]
    public required TimeSpan SnapshotRetryInterval { get; init; }

    /// <summary><c>state-check-interval</c>; zero for never.</summary>
    [Setting(Min = 0)]
    public TimeSpan StateCheckInterval { get; init; }

    /// <summary><c>history-revision</c>.</summary>
    [Setting(Min = 0)]
    public int HistoryRevision { get; init; }

    /// <summary><c>read-only-when-disputed</c>.</summary>
    [Setting]
    public bool ReadOnlyWhenDisputed { get; init; }

    /// <summary><c>stop-on-exception</c>.</summary>
    [Setting]
    public bool StopOnException { get; init; }

    /// <summary><c>max-snapshot-transfers</c>.</summary>
    [Setting]
    public required int MaxSnapshotTransfers { get; init; }

    /// <summary><c>snapshot-bytes-per-second</c>; 0 for no limit.</summary>
    [Setting(IsSize = true, Min = 0)]
    public required long SnapshotBytesPerSecond { get; init; }

    /// <summary><c>session-timeout</c>.</summary>
    [Setting]
    public required TimeSpan SessionTimeout { get; init; }

    /// <summary><c>max-sessions</c>.</summary>
    [Setting]
    public required int MaxSessions { get; init; }

    /// <summary><c>max-session-results</c>.</summary>
    [Setting]
    public required int MaxSessionResults { get; init; }

    /// <summary><c>max-session-result-bytes</c>.</summary>
    [Setting(IsSize = true, Min = 0, Max = 1 << 30)]
    public required int MaxSessionResultBytes { get; init; }

    /// <summary><c>idempotency-key-retention</c>.</summary>
    [Setting]
    public TimeSpan IdempotencyKeyRetention { get; init; }

    /// <summary><c>max-idempotency-bytes</c>. For <c>auto</c>, it returns the limit of a state in memory.</summary>
    [Setting(IsSize = true, AllowsAuto = true)]
    public long MaxIdempotencyBytes
    {
        get => _maxIdempotencyBytes ?? FeatureOptions.DefaultIdempotencyBytes;
        init => _maxIdempotencyBytes = value;
    }

    /// <summary><c>max-timer-bytes</c>. For <c>auto</c>, it returns the limit of a state in memory.</summary>
    [Setting(IsSize = true, AllowsAuto = true)]
    public long MaxTimerBytes
    {
        get => _maxTimerBytes ?? FeatureOptions.DefaultTimerBytes;
        init => _maxTimerBytes = value;
    }

    /// <summary><c>snapshot-reserved-for-readers</c>.</summary>
    [Setting(IsSize = true, Min = 0)]
    public long SnapshotReservedForReaders { get; init; }

    /// <summary>
    /// The longest that a client's request stays unanswered when there is nobody who could serve it: two elections in a row may fail.
    /// </summary>
    internal TimeSpan LongestSilence => ElectionTimeoutMax * 2;

    internal TimeSpan RestartBackoffAfter(TimeSpan last) =>
        last == TimeSpan.Zero ? RestartBackoffMin : Backoff.Doubled(last, RestartBackoffMax);

    internal bool AreSnapshotThresholdsAuto => _snapshotEveryEntries is null && _snapshotEveryBytes is null;

    /// <summary>Reads and checks one stream's settings.</summary>
    /// <param name="config">The merged section.</param>
    /// <param name="section">Its configuration path, for error messages.</param>
    /// <exception cref="RaftConfigurationException">A value is invalid.</exception>
    public static StreamSettings Parse(Config config, string section)
    {
        SettingsReader read = new(config, section);
        StreamSettings settings = read.All<StreamSettings>() with
        {
            SnapshotInterval = read.Switch("snapshot-by-time") ? read.Duration("snapshot-interval") : TimeSpan.Zero,
        };
        settings.Check(read);
        return settings;
    }

    /// <summary>The part of it that the protocol core needs. Written out for the compiler to check; a test finds what is missing.</summary>
    internal RaftOptions ToOptions(NodeId self, StreamMembership membership, ulong seed) => new()
    {
        Self = self,
        Membership = membership,
        ElectionTimeoutMin = ElectionTimeoutMin,
        ElectionTimeoutMax = ElectionTimeoutMax,
        HeartbeatInterval = HeartbeatInterval,
        QuiesceAfter = QuiesceAfter,
        PreVote = PreVote,
        WaitsForAllFounders = WaitForAllFounders,
        HealsEmptyDisks = HealEmptyDisks,
        CheckQuorum = CheckQuorum,
        FullConsensus = FullConsensus,
        CommitNoticesAfterApply = true,
        ApplyBeforeOwnDisk = ApplyBeforeOwnDisk,
        ManualElection = ManualElection,
        LeaseReads = LeaseReads,
        MaxClockDrift = MaxClockDrift,
        PrioritySwitchAfter = PrioritySwitchAfter,
        CatchUpMargin = CatchUpMargin,
        CatchUpRounds = CatchUpRounds,
        CatchUpTimeout = CatchUpTimeout,
        MaxAppendBytes = MaxAppendBytes,
        MaxInFlightAppends = MaxInFlightAppends,
        MaxInFlightBytes = MaxInFlightBytes,
        CoalesceAppendsBelow = CoalesceAppendsBelow,
        CoalesceAppendsRoundTrip = CoalesceAppendsRoundTrip,
        SpareAppendsBelow = SpareAppendsBelow,
        SpareAppendsFor = SpareAppendsFor,
        SpareAppendsFromRate = SpareAppendsFromRate,
        MaxUncommittedEntries = MaxUncommittedEntries,
        MaxUncommittedBytes = MaxUncommittedBytes,
        MaxUnappliedEntries = MaxUnappliedEntries,
        MaxUnappliedBytes = MaxUnappliedBytes,
        MaxLogEntriesInMemory = InMemoryTailEntries,
        MaxLogBytesInMemory = InMemoryTailBytes,
        SpareLogBytesInMemory = InMemoryTailSpare,
        MaxReplicationPause = MaxReplicationPause,
        PaceLagEntries = PaceLagEntries,
        PaceLagBytes = PaceLagBytes,
        PaceLagTime = PaceLagTime,
        PaceApplyTime = PaceApplyTime,
        MaxEntryReads = MaxJournalReads,
        ReservedEntries = SnapshotReservedEntries,
        ReservedBytes = SnapshotReservedBytes,
        ReservedBytesForPeers = SnapshotReservedForPeers,
        RandomSeed = seed,
    };

    /// <summary>What a session may take up that is opened while this member leads. Rounded to what can be written down.</summary>
    internal SessionLimits SessionLimits(TimeSpan timeout)
    {
        long milliseconds = Math.Clamp((long)timeout.TotalMilliseconds, 1, (long)Protocol.SessionLimits.LongestTimeout.TotalMilliseconds);
        return new SessionLimits(TimeSpan.FromMilliseconds(milliseconds), MaxSessions, MaxSessionResults, MaxSessionResultBytes);
    }

    // More than the addresses of any sensible number of members.
    private const int MaxMembershipBytes = 65_536;

    /// <summary>The largest message to a peer that these settings can lead to.</summary>
    internal long LargestMessage =>
        Math.Max(Math.Max(Math.Max(MaxAppendBytes, MaxUserMessageSize), SnapshotBlockBytes + MaxMembershipBytes), Math.Max(MaxBatchBytes, MaxEntrySize) + ((long)MaxBatchEntries * EntryBatch.MaxEntryOverhead)) + EntryBatch.HeaderSize + 256L;

    private void Check(SettingsReader read)
    {
        read.Require("compression-level", CompressionLevel <= MaxCompressionLevel, $"must be from 1 to {MaxCompressionLevel}");
        read.Require("election-timeout-max", ElectionTimeoutMax >= ElectionTimeoutMin,
            $"must not be below election-timeout-min ({ElectionTimeoutMin.TotalMilliseconds:0}ms)");
        read.Require("heartbeat-interval", HeartbeatInterval * 3 <= ElectionTimeoutMin,
            $"must be at most a third of election-timeout-min ({ElectionTimeoutMin.TotalMilliseconds:0}ms), "
            + "or one lost heartbeat starts an election");
        read.Require("vote-retry-interval", VoteRetryInterval <= ElectionTimeoutMax,
            $"must not be above election-timeout-max ({ElectionTimeoutMax.TotalMilliseconds:0}ms), or vote requests are never retried");
        read.Require("snapshot-retry-interval", SnapshotRetryInterval <= SnapshotTimeout,
            $"must not be above snapshot-timeout ({SnapshotTimeout.TotalMilliseconds:0}ms)");
        read.Require("snapshot-bytes-per-second", SnapshotBytesPerSecond == 0 || SnapshotBytesPerSecond >= SnapshotBlockBytes,
            $"must be 0 (no limit) or at least snapshot-block-bytes ({SnapshotBlockBytes})");
        read.Require("session-timeout", SessionTimeout >= ElectionTimeoutMax * 2,
            $"must be at least twice election-timeout-max ({ElectionTimeoutMax.TotalMilliseconds:0}ms), or an election ends the sessions");
        read.Require("max-session-results", MaxSessionResults <= Protocol.SessionLimits.MostResults,
            $"must be at most {Protocol.SessionLimits.MostResults}");
        read.Require("restart-backoff-max", RestartBackoffMax >= RestartBackoffMin,
            $"must not be below restart-backoff-min ({RestartBackoffMin.TotalMilliseconds:0}ms)");
        read.Require("user-message-queue-bytes", UserMessageQueueBytes >= MaxUserMessageSize + 1024L,
            $"must be at least 1024 bytes above max-user-message-size ({MaxUserMessageSize}), or the largest message can never be sent");
        read.Require("max-in-flight-bytes", MaxInFlightBytes >= MaxAppendBytes, $"must not be below max-append-bytes ({MaxAppendBytes})");
        read.Require("max-uncommitted-bytes", MaxUncommittedBytes >= MaxEntrySize,
            $"must not be below max-entry-size ({MaxEntrySize}), or the largest entry can never be accepted");
    }

    internal FeatureOptions ToFeatureOptions() => new()
    {
        HeartbeatInterval = HeartbeatInterval,
        ElectionTimeoutMin = ElectionTimeoutMin,
        ElectionTimeoutMax = ElectionTimeoutMax,
        LongestSilence = LongestSilence,
        StateCheckInterval = StateCheckInterval,
        HistoryRevision = HistoryRevision,
        SnapshotRetryInterval = SnapshotRetryInterval,
        SnapshotTimeout = SnapshotTimeout,
        IdempotencyKeyRetention = IdempotencyKeyRetention,
        MaxIdempotencyBytes = _maxIdempotencyBytes,
        MaxTimerBytes = _maxTimerBytes,
        MaxEntrySize = MaxEntrySize,
        MaxBatchEntries = MaxBatchEntries,
        MaxBatchBytes = MaxBatchBytes,
        SnapshotReservedEntries = SnapshotReservedEntries,
        SnapshotReservedForReaders = SnapshotReservedForReaders,
    };
}
