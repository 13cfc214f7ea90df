using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Which threads the clients of a stream go on on. Thread-safe.</summary>
internal sealed class ClientThreads
{
    private volatile bool _areOfConsensus;

    /// <summary>How quick the clients' code is.</summary>
    public Pace Pace { get; } = new(TimeProvider.System);

    /// <summary>Those of consensus, as it was with the last answers.</summary>
    public bool AreOfConsensus => _areOfConsensus;

    /// <summary>Whether clients that are answered on this thread may go on here.</summary>
    public bool Choose() => _areOfConsensus = Pace.IsQuick && WorkScheduler.IsOnConsensusThread;
}
