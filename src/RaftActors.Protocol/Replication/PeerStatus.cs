namespace RaftActors.Protocol;

/// <summary>What a leader knows about one peer, for status reports.</summary>
/// <param name="Id">The peer.</param>
/// <param name="State">Its replication state.</param>
/// <param name="Match">The last index up to which the peer's log is known to match the leader's and to be on disk.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="InFlight">Append messages without an answer.</param>
/// <param name="InFlightBytes">The size in bytes of the entries in those messages.</param>
/// <param name="LastHeard">When the peer was last known to be alive, on the clock of <see cref="RaftCore.Step"/>.</param>
/// <param name="Applied">The highest applied index that the peer has reported.</param>
/// <param name="IsBusy">True if the peer has reported that it accepts no entries for now, for example because its backlog is full.</param>
/// <param name="IsPaused">True while an operator has paused the replication to the peer.</param>
/// <param name="IsWaitedFor">
/// With <see cref="RaftOptions.FullConsensus"/>: true if commits wait for the peer, provided that it is a voter and answers.
/// </param>
internal readonly record struct PeerStatus(
    NodeId Id,
    PeerState State,
    LogIndex Match,
    LogIndex Next,
    int InFlight,
    long InFlightBytes,
    TimeSpan LastHeard,
    LogIndex Applied = default,
    bool IsBusy = false,
    bool IsPaused = false,
    bool IsWaitedFor = false);
