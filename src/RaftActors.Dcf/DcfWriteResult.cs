using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>How a write ended.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Index">The index of the entry when it is committed; 0 otherwise.</param>
/// <param name="Leader">The leader, if known, when this node does not.</param>
/// <param name="Reason">An explanation if it is not committed, or if it is but the state machine here has failed on it.</param>
public sealed record DcfWriteResult(DcfWriteStatus Status, LogIndex Index, NodeId Leader, string? Reason)
{
    /// <summary>True when the entry is committed.</summary>
    public bool IsCommitted => Status == DcfWriteStatus.Committed;
}

/// <summary>The outcome of a write.</summary>
public enum DcfWriteStatus
{
    /// <summary>Durable on a quorum; it will never be lost.</summary>
    Committed,

    /// <summary>Not accepted: this node does not lead the stream.</summary>
    NotLeader,

    /// <summary>Not accepted: too many requests are pending.</summary>
    Overloaded,

    /// <summary>May or may not become committed: the leader changed or the node stopped in between.</summary>
    OutcomeUnknown,

    /// <summary>Not accepted: the write itself is refused.</summary>
    Refused,
}
