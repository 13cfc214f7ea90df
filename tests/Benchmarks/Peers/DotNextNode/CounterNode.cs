using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace Peers;

/// <summary>Replicates raw bytes through DotNext.</summary>
internal sealed class CounterNode(IRaftCluster cluster, WriteAheadLog log, Counter counter) : IMeasuredNode
{
    public Task<long> EntriesAsync() => Task.FromResult(counter.Entries);

    public Task<NodeState> StateAsync()
    {
        bool leads = !cluster.LeadershipToken.IsCancellationRequested; // Only once the first entry of the term is committed.
        return Task.FromResult(new NodeState(leads, cluster.Term, log.LastCommittedEntryIndex, log.LastAppliedIndex));
    }

    public Func<ValueTask> Writer(int bytes)
    {
        ReadOnlyMemory<byte> payload = Enumerable.Repeat((byte)'x', bytes).ToArray();
        return () => cluster.ReplicateAsync(payload);
    }
}
