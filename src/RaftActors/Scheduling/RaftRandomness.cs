using System.Runtime.InteropServices;
using System.Security.Cryptography;
using RaftActors.Hashing;

namespace RaftActors.Internal.Scheduling;

/// <summary>What the actors of one node draw: from the system's randomness, or repeatably from a seed. Thread-safe.</summary>
/// <param name="seed">0 for the system's randomness.</param>
internal sealed class RaftRandomness(ulong seed)
{
    /// <summary>How many secrets a thread takes from the system at once. One call costs about as much for all of them as for one.</summary>
    private const int SecretsPerCall = 64;

    /// <summary>The secrets that this thread has taken from the system. The first <see cref="_unusedSecrets"/> are still unused.</summary>
    [ThreadStatic]
    private static UInt128[]? _secrets;

    [ThreadStatic]
    private static int _unusedSecrets;

    private readonly Lock _lock = new();
    private readonly bool _seeded = seed != 0;
    private ulong _state = seed;

    /// <summary>Repeatable secrets have a sequence of their own, so that the number of writes does not change other choices.</summary>
    private ulong _stateOfSecrets = SplitMix64.Mix(~seed);

    /// <summary>Returns 128 fresh bits of the system's cryptographic generator.</summary>
    public static UInt128 SystemSecret()
    {
        UInt128[] secrets = _secrets ??= new UInt128[SecretsPerCall];
        if (_unusedSecrets == 0)
        {
            RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(secrets.AsSpan()));
            _unusedSecrets = secrets.Length;
        }

        return secrets[--_unusedSecrets];
    }

    /// <summary>Returns the seed for the random numbers of one write. Nobody can predict it, unless this node has a fixed seed.</summary>
    public UInt128 NextSecret()
    {
        if (!_seeded)
        {
            return SystemSecret();
        }

        lock (_lock)
        {
            return new UInt128(SplitMix64.Next(ref _stateOfSecrets), SplitMix64.Next(ref _stateOfSecrets));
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
