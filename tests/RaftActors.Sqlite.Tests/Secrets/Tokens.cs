using System.Buffers.Binary;

namespace RaftActors.Sqlite.Tests.Secrets;

/// <summary>Judges tokens that <c>hex(randomblob(16))</c> has made.</summary>
internal static class Tokens
{
    public const string Table = "CREATE TABLE tokens (origin, token DEFAULT (hex(randomblob(16))))";
    public const string All = "SELECT token FROM tokens ORDER BY rowid";

    /// <summary>True if the second half follows from the first, as it does with SplitMix64, the generator of release 0.7.0.</summary>
    public static bool IsPredictable(string token)
    {
        byte[] bytes = Convert.FromHexString(token);
        ulong first = StateOf(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        ulong second = StateOf(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(8)));
        return second - first == 0x9E3779B97F4A7C15;
    }

    public static void AssertSecret(int count, IEnumerable<string> tokens)
    {
        string[] all = [.. tokens];
        Assert.Equal((count, count), (all.Length, all.Distinct().Count()));
        Assert.DoesNotContain(all, IsPredictable);
    }

    private static ulong StateOf(ulong number)
    {
        number = (number ^ (number >> 31) ^ (number >> 62)) * 0x319642B2D24D8EC3;
        number = (number ^ (number >> 27) ^ (number >> 54)) * 0x96DE1B173F119089;
        return number ^ (number >> 30) ^ (number >> 60);
    }
}
