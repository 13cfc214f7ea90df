namespace RaftActors.Protocol;

/// <summary>How well a member could lead, best first. Followers report it with each acknowledgement.</summary>
internal enum Fitness : byte
{
    /// <summary>The member has no known trouble.</summary>
    Fit = 0,

    /// <summary>The member serves clients, but its disk is slow, or could not read what a follower needed when it last led.</summary>
    Impaired = 1,

    /// <summary>
    /// The member's state machine has stopped, or it is shutting down. It votes and stores the log, but is not asked to lead.
    /// </summary>
    Stopped = 2,
}
