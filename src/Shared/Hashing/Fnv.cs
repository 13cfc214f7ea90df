namespace RaftActors.Hashing;

/// <summary>FNV-1a with 64 bits. Its results are stored and compared between releases, so it must never change.</summary>
internal static class Fnv
{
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
