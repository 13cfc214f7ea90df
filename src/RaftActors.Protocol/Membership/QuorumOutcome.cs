namespace RaftActors.Protocol;

/// <summary>The state of a round of votes or pre-votes.</summary>
internal enum QuorumOutcome : byte
{
    /// <summary>The round is undecided, and depends on answers that are still missing.</summary>
    Pending = 0,

    /// <summary>A quorum has granted its votes.</summary>
    Won = 1,

    /// <summary>So many voters have refused that no quorum is possible any more.</summary>
    Lost = 2,
}
