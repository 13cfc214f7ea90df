using System.Collections.Concurrent;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A pool of one stream's proposals, so that a write need not allocate one. It is bounded, so that a burst does not stay in memory.
/// Thread-safe.
/// </summary>
internal sealed class ProposalPool
{
    /// <summary>The most idle proposals that the pool keeps. Further ones are left to the garbage collector.</summary>
    public const int MaxKept = 4096;

    /// <summary>The idle proposals, reset and ready for another use.</summary>
    private readonly ConcurrentQueue<PooledProposal> _free = new();

    /// <summary>The number of idle proposals. It is counted apart from the queue, so that the limit can be checked atomically.</summary>
    private int _kept;

    /// <summary>The number of idle proposals in the pool.</summary>
    public int Kept => Volatile.Read(ref _kept);

    /// <summary>Takes an idle proposal out of the pool, or creates one if there is none.</summary>
    public PooledProposal Take()
    {
        if (!_free.TryDequeue(out PooledProposal? proposal))
        {
            return new PooledProposal(this);
        }

        Interlocked.Decrement(ref _kept);
        return proposal;
    }

    /// <summary>Takes back a proposal that neither its client nor the node holds any more. It is dropped if the pool is full.</summary>
    public void Return(PooledProposal proposal)
    {
        int kept = Interlocked.Increment(ref _kept);
        if (kept > MaxKept)
        {
            Interlocked.Decrement(ref _kept);
            return;
        }

        _free.Enqueue(proposal);
    }
}
