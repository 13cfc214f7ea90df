using System.Runtime.CompilerServices;

namespace RaftActors.Hashing;

/// <summary>The same on every platform and runtime version. Stored digests depend on it, so it must never change.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class SplitMix64
{
    public const ulong Gamma = 0x9E3779B97F4A7C15;

    /// <summary>A bijection that spreads every bit over the whole word, so that sums of digests do not cancel out.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Mix(ulong word)
    {
        word += Gamma;
        word = (word ^ (word >> 30)) * 0xBF58476D1CE4E5B9;
        word = (word ^ (word >> 27)) * 0x94D049BB133111EB;
        return word ^ (word >> 31);
    }

    /// <summary>The generator: 64 random bits.</summary>
    public static ulong Next(ref ulong state)
    {
        ulong next = Mix(state);
        state += Gamma;
        return next;
    }
}
