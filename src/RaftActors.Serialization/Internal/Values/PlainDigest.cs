using System.Runtime.CompilerServices;
using System.Text.Json;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Values;

/// <summary>
/// The <see cref="ValueDigest"/> of JSON that this process has just written, if it has no tags and no escapes, as the records of a large
/// state mostly do. Such text needs no validation.
/// </summary>
internal static class PlainDigest
{
    /// <summary>Adds the digest of each item of an array. False if the text is not plain.</summary>
    public static bool TryAddItems(ReadOnlySpan<byte> array, List<ulong> items)
    {
        if (array.Contains((byte)'\\') || array.IndexOf("\"$"u8) >= 0 || array.IndexOf("\"#"u8) >= 0)
        {
            return false;
        }

        for (int at = 1; at < array.Length - 1; at++)
        {
            items.Add(OfValue(array, ref at));
        }

        return true;
    }

    // The first digest of a process may be the one that its start waits for.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ulong OfValue(ReadOnlySpan<byte> json, ref int at)
    {
        byte first = json[at];
        if (first == '"')
        {
            return OfText(json, ref at) + (ulong)JsonTokenType.String;
        }

        if (first is not ((byte)'[' or (byte)'{'))
        {
            ReadOnlySpan<byte> token = json.Slice(at, json[at..].IndexOfAny(",]}"u8));
            at += token.Length;
            return ValueDigest.OfBytes(token) + (ulong)(first switch
            {
                (byte)'t' => JsonTokenType.True,
                (byte)'f' => JsonTokenType.False,
                (byte)'n' => JsonTokenType.Null,
                _ => JsonTokenType.Number,
            });
        }

        ulong digest = first == '[' ? 1UL : 0;
        for (at++; json[at] is not ((byte)']' or (byte)'}'); at += json[at] == ',' ? 1 : 0)
        {
            if (first == '[')
            {
                digest = Mix(digest) + Mix(OfValue(json, ref at));
            }
            else
            {
                ulong name = OfText(json, ref at);
                at++;
                digest += Mix(name + OfValue(json, ref at));
            }
        }

        at++;
        return digest;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong OfText(ReadOnlySpan<byte> json, ref int at)
    {
        ReadOnlySpan<byte> text = json.Slice(at + 1, json[(at + 1)..].IndexOf((byte)'"'));
        at += text.Length + 2;
        return ValueDigest.OfBytes(text);
    }
}
