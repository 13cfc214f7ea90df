namespace RaftActors.Protocol;

/// <summary>
/// Changes to the options of a running member. These options may change at any time, because no guarantee to a peer or a client depends on
/// them. A property that is null leaves its option unchanged.
/// </summary>
public sealed record RaftTuning
{
    /// <summary>A tuning that changes no option.</summary>
    public static RaftTuning None { get; } = new();

    /// <summary>
    /// Whether the member campaigns only when told to (<see cref="RaftOptions.ManualElection"/>); null leaves it unchanged.
    /// </summary>
    public bool? ManualElection { get; init; }

    /// <summary>
    /// How long a voter with a higher priority must be up to date before it gets leadership
    /// (<see cref="RaftOptions.PrioritySwitchAfter"/>); zero for never, null for no change.
    /// </summary>
    public TimeSpan? PrioritySwitchAfter { get; init; }

    /// <summary>
    /// The lag of a peer, in entries, at which the leader refuses proposals (<see cref="RaftOptions.PaceLagEntries"/>); 0 for no limit,
    /// null for no change.
    /// </summary>
    public int? PaceLagEntries { get; init; }

    /// <summary>
    /// The lag of a peer, in bytes, at which the leader refuses proposals (<see cref="RaftOptions.PaceLagBytes"/>); 0 for no limit, null
    /// for no change.
    /// </summary>
    public long? PaceLagBytes { get; init; }

    /// <summary>
    /// How long a peer may lack an entry before the leader refuses proposals (<see cref="RaftOptions.PaceLagTime"/>); zero for no limit,
    /// null for no change.
    /// </summary>
    public TimeSpan? PaceLagTime { get; init; }

    /// <summary>
    /// The new minimum election timeout (braft: reset_election_timeout_ms); null for no change. It must be at least three heartbeat
    /// intervals, applies from the next timeout on, and cannot be changed while lease reads are on.
    /// </summary>
    public TimeSpan? ElectionTimeoutMin { get; init; }

    /// <summary>The new maximum election timeout; null for no change. It cannot be changed while lease reads are on.</summary>
    public TimeSpan? ElectionTimeoutMax { get; init; }

    /// <summary>
    /// How long a peer may need to apply its backlog before the leader refuses proposals (<see cref="RaftOptions.PaceApplyTime"/>); zero
    /// for no limit, null for no change.
    /// </summary>
    public TimeSpan? PaceApplyTime { get; init; }

    /// <summary>Whether commits wait for all healthy voters (<see cref="RaftOptions.FullConsensus"/>); null leaves it unchanged.</summary>
    public bool? FullConsensus { get; init; }

    /// <summary>Combines this tuning with an <paramref name="earlier"/> one. Where both set an option, this one wins.</summary>
    /// <param name="earlier">What was changed before.</param>
    public RaftTuning After(RaftTuning earlier) => new()
    {
        ManualElection = ManualElection ?? earlier.ManualElection,
        PrioritySwitchAfter = PrioritySwitchAfter ?? earlier.PrioritySwitchAfter,
        PaceLagEntries = PaceLagEntries ?? earlier.PaceLagEntries,
        PaceLagBytes = PaceLagBytes ?? earlier.PaceLagBytes,
        PaceLagTime = PaceLagTime ?? earlier.PaceLagTime,
        ElectionTimeoutMin = ElectionTimeoutMin ?? earlier.ElectionTimeoutMin,
        ElectionTimeoutMax = ElectionTimeoutMax ?? earlier.ElectionTimeoutMax,
        PaceApplyTime = PaceApplyTime ?? earlier.PaceApplyTime,
        FullConsensus = FullConsensus ?? earlier.FullConsensus,
    };

    /// <summary>Returns a validated copy of the options with these changes.</summary>
    /// <param name="options">The options.</param>
    /// <exception cref="ArgumentException">A value is invalid.</exception>
    internal RaftOptions ApplyTo(RaftOptions options)
    {
        RaftOptions tuned = options with
        {
            ManualElection = ManualElection ?? options.ManualElection,
            PrioritySwitchAfter = PrioritySwitchAfter ?? options.PrioritySwitchAfter,
            PaceLagEntries = PaceLagEntries ?? options.PaceLagEntries,
            PaceLagBytes = PaceLagBytes ?? options.PaceLagBytes,
            PaceLagTime = PaceLagTime ?? options.PaceLagTime,
            ElectionTimeoutMin = ElectionTimeoutMin ?? options.ElectionTimeoutMin,
            ElectionTimeoutMax = ElectionTimeoutMax ?? options.ElectionTimeoutMax,
            PaceApplyTime = PaceApplyTime ?? options.PaceApplyTime,
            FullConsensus = FullConsensus ?? options.FullConsensus,
        };
        tuned.Validate();
        CheckElectionTimeout(options, tuned);
        return tuned;
    }

    /// <summary>
    /// Validates a change of the election timeouts. It throws if leases are on, which need the same timeout on all members, or if the
    /// minimum is below three heartbeat intervals.
    /// </summary>
    private void CheckElectionTimeout(RaftOptions options, RaftOptions tuned)
    {
        if (ElectionTimeoutMin is null && ElectionTimeoutMax is null)
        {
            return;
        }

        bool hasChanged = tuned.ElectionTimeoutMin != options.ElectionTimeoutMin || tuned.ElectionTimeoutMax != options.ElectionTimeoutMax;
        if (options.LeaseReads && hasChanged)
        {
            throw new ArgumentException(
                "The election timeout cannot be changed while lease-reads is on: leases require the same timeout on all members.",
                nameof(tuned));
        }

        if (tuned.ElectionTimeoutMin < 3 * tuned.HeartbeatInterval)
        {
            throw new ArgumentException(
                $"{nameof(ElectionTimeoutMin)} is {tuned.ElectionTimeoutMin}; allowed is at least three heartbeat intervals "
                    + $"({3 * tuned.HeartbeatInterval}), or one lost heartbeat starts an election.",
                nameof(tuned));
        }
    }
}
