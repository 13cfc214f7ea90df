namespace RaftActors.Protocol;

/// <summary>Whether commands can be committed without the members whose disks are full.</summary>
internal static class DiskQuorum
{
    /// <summary>False while no disk is full, whoever is away.</summary>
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

    private static bool HasSpace(RaftState state, NodeId voter) => voter == state.Self
        ? state.DiskSpace == DiskSpace.Enough
        : state.Leadership!.Find(voter) is { Flow.IsDiskFull: false } peer && state.IsHeard(peer);
}
