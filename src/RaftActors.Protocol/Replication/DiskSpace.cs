namespace RaftActors.Protocol;

/// <summary>How much space a member's disk has left, best first. It changes what a member accepts, never what it has promised.</summary>
internal enum DiskSpace
{
    /// <summary>The disk has enough free space, so the member is not restricted.</summary>
    Enough,

    /// <summary>
    /// The disk is full. The member avoids leading, and does not count towards the quorum that new commands need, but still stores them.
    /// </summary>
    Full,

    /// <summary>
    /// The disk is nearly out of space, so as a follower the member also declines commands. The rest is kept for votes and for the first
    /// entries of new leaders.
    /// </summary>
    Exhausted,
}
