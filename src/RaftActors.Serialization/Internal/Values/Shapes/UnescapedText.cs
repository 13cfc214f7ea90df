using System.Buffers;
using System.Text;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>The content of a JSON string without escapes.</summary>
internal static class UnescapedText
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly SearchValues<byte> Special =
        SearchValues.Create([(byte)'"', (byte)'\\', .. Enumerable.Range(0, ' ').Select(control => (byte)control)]);

    /// <summary>The text before the closing quote; null if an escape or a control character comes first.</summary>
    /// <exception cref="DecoderFallbackException">It is not UTF-8.</exception>
    public static string? Read(ReadOnlySpan<byte> json, out int length) =>
        (length = json.IndexOfAny(Special)) >= 0 && json[length] == '"' ? Strict.GetString(json[..length]) : null;
}
