using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>How much space a member's disk has left, best first. It changes what a member accepts, never what it has promised.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DiskSpace
{
    /// <summary>No restriction.</summary>
    Enough,

    /// <summary>The member avoids leading, and does not count towards the quorum that new commands need. It still stores them.</summary>
    Full,

    /// <summary>As a follower it also declines commands. The rest of its disk is for votes and for the first entries of leaders.</summary>
    Exhausted,
}
