using System.Text;
using System.Text.Json;
using RaftActors.Features.Keys;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>Tells the repetition of a command from another command with the same idempotency key.</summary>
/// <remarks>
/// A key keeps a digest of its command's content, which knows types only by their simple names, and an outline: the distinct names that
/// occur in the command, each followed by a space. The first is the command's type; the other types have a slash, and members have none.
/// If two types share a simple name, a last word, which starts with <c>=</c>, is a digest that tells where each of them stands.
/// </remarks>
internal static class KeyedCommand
{
    /// <summary>Stored with each key, so it must never change. It ignores the order of hash tables, in which nodes differ.</summary>
    public static ulong DigestOf(ReadOnlySpan<byte> command)
    {
        try
        {
            return command is [ValueFormat.Kind, ..] ? ValueDigest.Of(command, EqualityMode.Content) : ValueDigest.OfBytes(command);
        }
        catch (Exception e) when (IsMalformed(e))
        {
            return ValueDigest.OfBytes(command);
        }
    }

    /// <summary>Null for the bytes of a bound serializer, which are compared as they are.</summary>
    public static string? OutlineOf(ReadOnlySpan<byte> command, IdempotencyTable keys)
    {
        int start = command.IndexOf(ValueFormat.Separator) + 1;
        if (command is not [ValueFormat.Kind, ..] || start == 0)
        {
            return null;
        }

        try
        {
            Span<char> text = start <= 256 ? stackalloc char[512] : new char[2 * start];
            int length = Encoding.UTF8.GetChars(command[1..start], text);
            Utf8JsonReader json = ValueFormat.Open(command[start..]);
            while (json.Read())
            {
                if (json.TokenType != JsonTokenType.PropertyName || !MoveToName(ref json))
                {
                    continue;
                }

                if (length + json.ValueSpan.Length >= text.Length)
                {
                    char[] larger = new char[2 * (length + json.ValueSpan.Length)];
                    text.CopyTo(larger);
                    text = larger;
                }

                int end = length + json.CopyString(text[length..]);
                text[end++] = ' ';
                length = text[..length].IndexOf(text[(length - 1)..end]) < 0 ? end : length;
            }

            return keys.Share(HasNamesakes(text[..length]) ? $"{text[..length]}{PlacesIn(command)} " : text[..length]);
        }
        catch (Exception e) when (IsMalformed(e))
        {
            return null;
        }
    }

    /// <summary>The last word of an outline with namesakes.</summary>
    public static string PlacesIn(ReadOnlySpan<byte> command) => $"={ValueDigest.WithFullNames(command):x}";

    private static bool HasNamesakes(ReadOnlySpan<char> outline) => outline.Count('/') > 1
        && outline.ToString().Split(' ').Where(name => TypeNames.IsOwnType(name))
            .CountBy(name => Encoding.UTF8.GetString(ValueDigest.SimpleName(Encoding.UTF8.GetBytes(name)))).Any(same => same.Value > 1);

    // An operator must be able to skip an entry that nobody can decode.
    private static bool IsMalformed(Exception e) => e is JsonException or ArgumentException or InvalidOperationException or FormatException;

    /// <summary>At a property: true for a member, or at the name that a type tag holds if that mentions an own type.</summary>
    private static bool MoveToName(ref Utf8JsonReader json) => json.ValueSpan is not [(byte)'$' or (byte)'#', ..]
        || (Tags.Take(ref json, Tags.Type) && json.ValueSpan.Contains((byte)'/'));
}
