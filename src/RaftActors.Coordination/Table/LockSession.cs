using System.Buffers.Binary;

namespace RaftActors.Coordination.Table;

/// <summary>What the <see cref="LockTable"/> knows about one holder.</summary>
internal sealed class LockSession(Guid id, string owner, TimeSpan timeout)
{
    private readonly ulong _seed = BinaryPrimitives.ReadUInt64LittleEndian(id.ToByteArray());

    public Guid Id { get; } = id;

    public string Owner => owner;

    public TimeSpan Timeout => timeout;

    /// <summary>How long others wait for it to take its turn. With the defaults, a renewal in that time replaces a lost wake-up.</summary>
    public TimeSpan TurnTimeout => TimeSpan.FromSeconds(Math.Clamp(timeout.TotalSeconds * 0.15, 1, 5));

    public Dictionary<string, (long Token, string Scope)> Locks { get; } = new(StringComparer.Ordinal);

    public long Sequence { get; set; }

    public long RenewedAt { get; set; }

    /// <inheritdoc cref="QueueStatus.Since"/>
    public long QueuedSince { get; set; }

    /// <summary>It has not taken a turn. Its tickets keep their places, but do not count before its next renewal.</summary>
    public bool IsAbsent { get; set; }

    /// <summary>By ticket. Only <see cref="WaitQueues"/> changes it.</summary>
    public Dictionary<long, LinkedListNode<WaitQueues.Waiter>> Places { get; } = [];

    /// <summary>Its tickets that are first in the queue of a free lock. Only <see cref="WaitQueues"/> changes it.</summary>
    public SortedSet<long> Turns { get; } = [];

    /// <summary>By this member's clock. It is not replicated.</summary>
    public TimeSpan SeenAt { get; set; }

    /// <summary>When this member first found it with a turn since its last renewal. It is not replicated.</summary>
    public TimeSpan? TurnSeenAt { get; set; }

    /// <summary>FNV-1a. Hashes are added up, so the order of the dictionaries does not matter.</summary>
    public ulong HashOf(string text, long number)
    {
        const ulong Prime = 1099511628211;
        ulong hash = ((_seed * Prime) ^ (ulong)number) * Prime;
        foreach (char c in text)
        {
            hash = (hash ^ c) * Prime;
        }

        return hash;
    }
}
