namespace RaftActors.Protocol;

/// <summary>The purpose of a quorum, which determines its size (<see cref="QuorumRule"/>).</summary>
internal enum QuorumKind : byte
{
    /// <summary>
    /// The voters that must have an entry on disk to commit it. Only this kind also needs a voter of each required group.
    /// </summary>
    Commit = 0,

    /// <summary>
    /// A commit quorum without the required groups. It is as safe for Raft, but does not spread the entry over the zones. Membership
    /// changes go by it, for example, so that the rule can be changed while a whole group is down.
    /// </summary>
    CommitWithoutGroups = 1,

    /// <summary>
    /// The voters whose answers prove that no other leader has been elected. Reads, leases and the leader's quorum check use it.
    /// </summary>
    Read = 2,
}
