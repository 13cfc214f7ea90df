using System.Text;

namespace RaftActors.Node.Queries;

/// <summary>Reads statements from a file or from standard input.</summary>
internal static class SqlInput
{
    private const int MaxBytes = 16 << 20;

    /// <summary>The text is UTF-8 or UTF-16. Line ends are kept, because they may be part of a literal.</summary>
    /// <exception cref="InvalidDataException">It is too large, or is no such text.</exception>
    public static async Task<string> ReadAsync(Stream source, string name, CancellationToken cancellationToken)
    {
        using MemoryStream all = new();
        byte[] buffer = new byte[64 * 1024];
        while (await source.ReadAsync(buffer, cancellationToken).ConfigureAwait(false) is > 0 and int read)
        {
            if (all.Length + read > MaxBytes)
            {
                throw new InvalidDataException($"{name} has more than {MaxBytes >> 20} MiB. Split it into several changes.");
            }

            await all.WriteAsync(buffer.AsMemory(0, read), cancellationToken).ConfigureAwait(false);
        }

        byte[] bytes = all.ToArray();
        Encoding encoding = bytes switch
        {
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true),
            [0xFE, 0xFF, ..] or [0, not 0, ..] => new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true),
            _ => new UTF8Encoding(false, throwOnInvalidBytes: true),
        };
        try
        {
            // SQLite would silently stop at a zero.
            string text = encoding.GetString(bytes).TrimStart('\uFEFF');
            int zero = text.IndexOf('\0', StringComparison.Ordinal);
            return zero >= 0 ? throw NoText(text.AsSpan(0, zero).Count('\n')) : text;
        }
        catch (DecoderFallbackException e)
        {
            throw NoText(bytes.AsSpan(0, Math.Clamp(e.Index, 0, bytes.Length)).Count((byte)'\n'));
        }

        InvalidDataException NoText(int lines) => new($"{name}, line {lines + 1}: this is not text in UTF-8 or UTF-16.");
    }
}
