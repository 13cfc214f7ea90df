namespace RaftActors.Dcf;

/// <summary>The role that the cluster JSON gives a node in a stream (DCF: <c>role</c>).</summary>
public enum DcfRole
{
    /// <summary>A voter; DCF's hint for who leads at the very first start.</summary>
    Leader,

    /// <summary>A voter.</summary>
    Follower,

    /// <summary>
    /// Votes and stores the log, but serves no clients; leads only as a caretaker. Unlike in DCF, its state machine is kept up to date too.
    /// </summary>
    Logger,

    /// <summary>Receives and applies the log, has no vote.</summary>
    Passive,
}
