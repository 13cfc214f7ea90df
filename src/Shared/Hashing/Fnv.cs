using System.Runtime.CompilerServices;
using System.Text;

namespace RaftActors.Hashing;

/// <summary>FNV-1a with 64 bits. Its results are stored and compared between releases, so it must never change.</summary>
internal static class Fnv
{
    /// <summary>Hashes the text in UTF-8. A short one allocates nothing.</summary>
    public static ulong Hash(string text)
    {
        Span<byte> bytes = stackalloc byte[128];
        return Hash(Encoding.UTF8.TryGetBytes(text, bytes, out int length) ? bytes[..length] : Encoding.UTF8.GetBytes(text));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Hash(ReadOnlySpan<byte> bytes)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (byte next in bytes)
        {
            hash = (hash ^ next) * 0x100000001B3;
        }

        return hash;
    }
}
