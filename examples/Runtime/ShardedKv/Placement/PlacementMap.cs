namespace ShardedKv.Placement;

/// <summary>Where everything is. Never changed; each command makes the next one.</summary>
public sealed record PlacementMap
{
    /// <summary>Redis' number of slots; a key belongs to one of them for good.</summary>
    public const int SlotCount = 16384;

    public long Version { get; init; }

    public Server[] Servers { get; init; } = [];

    public Shard[] Shards { get; init; } = [];

    /// <summary>The shard of each slot; 0 for none.</summary>
    public uint[] Slots { get; init; } = new uint[SlotCount];

    /// <summary>Slots on their way to another shard.</summary>
    public SlotMove[] Moves { get; init; } = [];

    public Shard? ShardOf(int slot) => Shards.FirstOrDefault(s => s.Id == Slots[slot]);

    public Server? Find(uint server) => Servers.FirstOrDefault(s => s.Id == server);

    /// <summary>Consecutive slots of one shard each.</summary>
    public IEnumerable<(int First, int Last, Shard Shard)> Ranges()
    {
        for (int first = 0; first < SlotCount;)
        {
            int next = first + 1;
            while (next < SlotCount && Slots[next] == Slots[first])
            {
                next++;
            }

            if (ShardOf(first) is { } shard)
            {
                yield return (first, next - 1, shard);
            }

            first = next;
        }
    }
}

/// <summary>A server.</summary>
/// <param name="Id">Its node id.</param>
/// <param name="Peers">Where other servers reach it.</param>
/// <param name="Clients">Where clients reach it.</param>
public sealed record Server(uint Id, string Peers, string Clients);

/// <summary>A stream with a part of the keys.</summary>
/// <param name="Id">Its number.</param>
/// <param name="Members">Where a release up to 0.2.0 had placed it; empty once the catalog does that.</param>
/// <param name="Founders">Only kept to read the data of those releases.</param>
/// <param name="Leader">The server that leads it, as far as known; 0 for none.</param>
/// <param name="IsSettled">Only kept to read the data of those releases.</param>
public sealed record Shard(uint Id, uint[] Members, uint[] Founders, uint Leader, bool IsSettled);

/// <summary>Slots that go from one shard to another.</summary>
/// <param name="Number">Grows from move to move, so that a late repetition of an old one is known.</param>
/// <param name="First">The first slot that is not there yet.</param>
/// <param name="Last">The last slot.</param>
/// <param name="From">The shard that has them.</param>
/// <param name="To">The shard that gets them.</param>
public sealed record SlotMove(long Number, int First, int Last, uint From, uint To);
