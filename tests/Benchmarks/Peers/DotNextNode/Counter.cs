using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace Peers;

/// <summary>Counts entries, and takes no snapshots.</summary>
internal sealed class Counter : IStateMachine
{
    public long Entries { get; private set; }

    public ISnapshot? Snapshot => null;

    public ValueTask<long> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        Entries++;
        return ValueTask.FromResult(entry.Index);
    }

    public ValueTask ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;
}
