namespace RaftActors.Protocol;

/// <summary>
/// Options of a running member that may be changed at any time, because no promise to a peer or a client depends on them. What is null
/// stays as it is.
/// </summary>
public sealed record RaftTuning
{
    /// <summary>Nothing is changed.</summary>
    public static RaftTuning None { get; } = new();

    /// <summary><see cref="RaftOptions.ManualElection"/>.</summary>
    public bool? ManualElection { get; init; }

    /// <summary><see cref="RaftOptions.PrioritySwitchAfter"/>; zero: never.</summary>
    public TimeSpan? PrioritySwitchAfter { get; init; }

    /// <summary><see cref="RaftOptions.PaceLagEntries"/>; 0: no bound.</summary>
    public int? PaceLagEntries { get; init; }

    /// <summary><see cref="RaftOptions.PaceLagBytes"/>; 0: no bound.</summary>
    public long? PaceLagBytes { get; init; }

    /// <summary><see cref="RaftOptions.PaceLagTime"/>; zero: no bound.</summary>
    public TimeSpan? PaceLagTime { get; init; }

    /// <summary>
    /// <see cref="RaftOptions.ElectionTimeoutMin"/> (braft: reset_election_timeout_ms); at least three heartbeat intervals. Applies from
    /// the next timeout on, and not where leases depend on it.
    /// </summary>
    public TimeSpan? ElectionTimeoutMin { get; init; }

    /// <summary><see cref="RaftOptions.ElectionTimeoutMax"/>.</summary>
    public TimeSpan? ElectionTimeoutMax { get; init; }

    /// <summary><see cref="RaftOptions.PaceApplyTime"/>; zero: no bound.</summary>
    public TimeSpan? PaceApplyTime { get; init; }

    /// <summary><see cref="RaftOptions.FullConsensus"/>.</summary>
    public bool? FullConsensus { get; init; }

    /// <summary>This change after <paramref name="earlier"/> ones.</summary>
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

    /// <summary>Options with this change.</summary>
    /// <param name="options">The options.</param>
    /// <exception cref="ArgumentException">A value is invalid.</exception>
    public RaftOptions ApplyTo(RaftOptions options)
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

    private void CheckElectionTimeout(RaftOptions options, RaftOptions tuned)
    {
        if (ElectionTimeoutMin is null && ElectionTimeoutMax is null)
        {
            return;
        }

        if (options.LeaseReads && (tuned.ElectionTimeoutMin != options.ElectionTimeoutMin || tuned.ElectionTimeoutMax != options.ElectionTimeoutMax))
        {
            throw new ArgumentException(
                "The election timeout cannot be changed while lease-reads is on: leases require the same timeout on all members.",
                nameof(tuned));
        }

        if (tuned.ElectionTimeoutMin < 3 * tuned.HeartbeatInterval)
        {
            throw new ArgumentException(
                $"{nameof(ElectionTimeoutMin)} is {tuned.ElectionTimeoutMin}; allowed is at least three heartbeat intervals ({3 * tuned.HeartbeatInterval}), or one lost heartbeat starts an election.",
                nameof(tuned));
        }
    }
}
