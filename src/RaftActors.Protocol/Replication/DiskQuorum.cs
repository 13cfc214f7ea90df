namespace RaftActors.Protocol;

/// <summary>Decides whether commands can be committed without the members whose disks are full.</summary>
internal static class DiskQuorum
{
    /// <summary>
    /// True if some member's disk is full, and the reachable voters with free space are no commit quorum. While no disk is full it is
    /// false, however many members are unreachable.
    /// </summary>
    public static bool IsLacking(RaftState state, Leadership leadership)
    {
        bool isAnyFull = state.DiskSpace != DiskSpace.Enough;
        foreach (PeerProgress peer in leadership.Peers)
        {
            isAnyFull |= peer.Flow.IsDiskFull;
        }

        return isAnyFull
            && JointQuorum.HighestReached(state.Membership, QuorumKind.Commit, state, static (s, id) => HasSpace(s, id) ? 1 : 0) == 0;
    }

    /// <summary>
    /// True if a voter counts as able to store commands: the leader if its disk has enough space, or a reachable peer that has not reported
    /// a full disk.
    /// </summary>
    private static bool HasSpace(RaftState state, NodeId voter) => voter == state.Self
        ? state.DiskSpace == DiskSpace.Enough
        : state.Leadership!.Find(voter) is { Flow.IsDiskFull: false } peer && state.IsHeard(peer);
}
