using RaftActors.Hashing;

namespace RaftActors.Internal.Scheduling;

/// <summary>What the actors of one node draw: from the system's randomness, or repeatably from a seed. Thread-safe.</summary>
/// <param name="seed">0 for the system's randomness.</param>
internal sealed class RaftRandomness(ulong seed)
{
    private readonly Lock _lock = new();
    private readonly bool _seeded = seed != 0;
    private ulong _state = seed;

    public ulong Next()
    {
        if (!_seeded)
        {
            return (ulong)Random.Shared.NextInt64();
        }

        lock (_lock)
        {
            return SplitMix64.Next(ref _state);
        }
    }
}
