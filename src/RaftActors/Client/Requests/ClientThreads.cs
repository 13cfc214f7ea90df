using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// Decides whether the continuations of one stream's clients run on a consensus thread, which saves waking another, or on the thread pool.
/// Thread-safe.
/// </summary>
internal sealed class ClientThreads
{
    /// <summary>The latest result of <see cref="Choose"/>.</summary>
    private volatile bool _usesConsensusThread;

    /// <summary>Records how long the clients' continuations take. Only fast ones may run on a consensus thread.</summary>
    public Pace Pace { get; } = new(TimeProvider.System);

    /// <summary>
    /// True if the latest answers could be delivered on a consensus thread. New requests take that as the forecast for their own.
    /// </summary>
    public bool UsesConsensusThread => _usesConsensusThread;

    /// <summary>
    /// Decides whether the continuations of the answers that are given now may run on this thread: it must be a consensus thread, and they
    /// must have been fast so far. The decision is remembered.
    /// </summary>
    public bool Choose()
    {
        bool mayUseThisThread = Pace.IsQuick && WorkScheduler.IsOnConsensusThread;
        _usesConsensusThread = mayUseThisThread;
        return mayUseThisThread;
    }
}
