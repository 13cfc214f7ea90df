namespace RaftActors.Protocol;

/// <summary>The state of a leader's replication to one peer.</summary>
internal enum PeerState : byte
{
    /// <summary>
    /// The index up to which the logs match is not known yet, or the peer is silent: one append at a time, repeated with the heartbeat.
    /// </summary>
    Probing = 0,

    /// <summary>The logs match: appends are sent without waiting for the answers, up to the window.</summary>
    Replicating = 1,

    /// <summary>The peer needs entries that the leader's log no longer holds, and is sent the snapshot.</summary>
    InstallingSnapshot = 2,

    /// <summary>
    /// The peer has lost its journal, as its changed incarnation ID shows. It gets no entries, and counts for no quorum. Remove it and add
    /// it again.
    /// </summary>
    AnotherIncarnation = 3,
}
