using RaftActors.Hashing;

namespace RaftActors.Protocol;

/// <summary>
/// The core's only randomness: SplitMix64, which gives the same sequence for the same seed on every platform and
/// runtime version (the framework's generator promises neither).
/// </summary>
internal sealed class SeededRandom
{
    private ulong _state;

    /// <summary>Makes a generator. Seeds that lie close together give unrelated sequences.</summary>
    public SeededRandom(ulong seed) => _state = seed;

    /// <summary>64 random bits.</summary>
    public ulong Next() => SplitMix64.Next(ref _state);

    /// <summary>A duration evenly drawn from <paramref name="min"/> (included) to <paramref name="max"/> (excluded).</summary>
    public TimeSpan Between(TimeSpan min, TimeSpan max)
    {
        ulong range = (ulong)Math.Max(0, max.Ticks - min.Ticks);
        return min + TimeSpan.FromTicks((long)Math.BigMul(Next(), range, out _));
    }
}
