using RaftActors.Hashing;

namespace RaftActors.Internal.Scheduling;

/// <summary>What the actors of one node draw: from the system's randomness, or repeatably from a seed. Thread-safe.</summary>
/// <param name="seed">0 for the system's randomness.</param>
internal sealed class RaftRandomness(ulong seed)
{
    private readonly Lock _lock = new();
    private readonly bool _seeded = seed != 0;
    private readonly SystemSecrets _secrets = new();
    private ulong _state = seed;

    /// <summary>Repeatable secrets have a sequence of their own, so that the number of writes does not change other choices.</summary>
    private ulong _stateOfSecrets = SplitMix64.Mix(~seed);

    /// <summary>Returns the seed for the random numbers of one write. Nobody can predict it, unless this node has a fixed seed.</summary>
    public UInt128 NextSecret()
    {
        lock (_lock)
        {
            return _seeded ? new UInt128(SplitMix64.Next(ref _stateOfSecrets), SplitMix64.Next(ref _stateOfSecrets)) : _secrets.Next();
        }
    }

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
