namespace RaftActors.Hosting;

/// <summary>Work that only the leader of a stream does. Register it with <c>AddRaftLeaderService</c>.</summary>
public interface ILeaderService
{
    /// <summary>
    /// Called on a new instance when this node starts to lead. After an exception it is called again, with backoff; after a normal
    /// return, not before the next term.
    /// </summary>
    /// <param name="leader">The stream, and the term to use as a fencing token.</param>
    /// <param name="cancellationToken">Cancelled when this node stops leading, or the host stops.</param>
    Task RunAsync(LeaderContext leader, CancellationToken cancellationToken);
}
