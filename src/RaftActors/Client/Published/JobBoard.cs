using RaftActors.Features.Jobs;

namespace RaftActors.Internal.Client.Published;

/// <summary>What other threads and the node's actor tell each other about the jobs of one member. Thread-safe.</summary>
internal sealed class JobBoard
{
    private int _openWrites;

    /// <summary>True while a proposal of a job has no answer. Only then does the node have to look for them.</summary>
    public bool HasOpenWrites => Volatile.Read(ref _openWrites) > 0;

    /// <summary>On the leader: the members that run a job. Empty on any other member.</summary>
    public NodeId[] Holders { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <inheritdoc cref="JobOrders.Known"/>
    public (NodeId Member, string Job)[] Known { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    public void CountWrites(int change) => Interlocked.Add(ref _openWrites, change);
}
