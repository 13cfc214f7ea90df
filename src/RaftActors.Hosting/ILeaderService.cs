namespace RaftActors.Hosting;

/// <summary>
/// Work that one member of a stream does at a time: the leader, or another if the leader does not have it. Register it with
/// <c>AddRaftLeaderService</c>.
/// </summary>
public interface ILeaderService
{
    /// <summary>
    /// Called on a new instance when this node gets the work. After an exception it is called again, with backoff; after a normal
    /// return, not before the next term.
    /// </summary>
    /// <param name="leader">The stream, and the term to use as a fencing token.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the leader changes or is lost, or the host stops. In a planned move, the run can still write, and its successor
    /// waits for it, for at most the host's <c>ShutdownTimeout</c>.
    /// </param>
    Task RunAsync(LeaderContext leader, CancellationToken cancellationToken);
}
