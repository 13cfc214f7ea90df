using System.Buffers.Binary;
using System.Security.Cryptography;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// Hands out seeds from the system's cryptographic generator. It fetches many at once, so that a statement or a command hardly pays for
/// a seed that it may never use. Not thread-safe.
/// </summary>
internal sealed class SystemSecrets
{
    private const int SecretBytes = 16;
    private const int SecretsPerCall = 64;

    /// <summary>The bytes that were fetched and not handed out yet.</summary>
    private ReadOnlyMemory<byte> _unused;

    /// <summary>Returns 128 bits that nobody else has got.</summary>
    public UInt128 Next()
    {
        if (_unused.IsEmpty)
        {
            _unused = RandomNumberGenerator.GetBytes(SecretsPerCall * SecretBytes);
        }

        UInt128 secret = BinaryPrimitives.ReadUInt128LittleEndian(_unused.Span);
        _unused = _unused[SecretBytes..];
        return secret;
    }
}
