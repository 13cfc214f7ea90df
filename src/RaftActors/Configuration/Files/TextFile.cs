using System.Text;

namespace RaftActors.Internal.Configuration.Files;

/// <summary>Reads the files that users write, such as settings and SQL. They are UTF-8, unless a byte order mark says otherwise.</summary>
internal static class TextFile
{
    /// <summary>The character that <see cref="Decode"/> puts in place of invalid bytes. A parser may accept it in a comment.</summary>
    public const char NotText = '\uFFFD';

    /// <summary>The encoding that the byte order mark names, and the length of that mark. The encoding throws on invalid bytes.</summary>
    public static (Encoding Encoding, int Mark) EncodingOf(byte[] start)
    {
        using StreamReader reader = new(new MemoryStream(start));
        _ = reader.Peek();
        Encoding strict = Encoding.GetEncoding(
            reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        return (strict, start.AsSpan().StartsWith(strict.Preamble) ? strict.Preamble.Length : 0);
    }

    /// <summary>Decodes a file without its byte order mark. Line ends are kept, and invalid bytes become <see cref="NotText"/>.</summary>
    public static string Decode(byte[] bytes)
    {
        using StreamReader reader = new(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    /// <summary>Reads and decodes a configuration file.</summary>
    /// <exception cref="IOException">It cannot be read, is too large, or is not text.</exception>
    /// <exception cref="UnauthorizedAccessException">This process may not read it.</exception>
    public static async Task<string> ReadAsync(string path, int maxBytes, CancellationToken cancellationToken)
    {
        string text = Decode(
            await ReadBytesAsync(File.OpenRead(path), maxBytes, cancellationToken).ConfigureAwait(false)
            ?? throw new IOException($"It has more than {maxBytes} bytes, the limit for a configuration file."));
        return text.Contains('\0', StringComparison.Ordinal)
            ? throw new IOException("It has zero bytes, so it is not UTF-8. Save it as UTF-8, or as UTF-16 with a byte order mark.")
            : text;
    }

    /// <summary>Reads a file or a pipe to its end, and closes it. Returns null if it has more than <paramref name="maxBytes"/>.</summary>
    public static async Task<byte[]?> ReadBytesAsync(Stream source, int maxBytes, CancellationToken cancellationToken)
    {
        await using (source.ConfigureAwait(false))
        {
            // The length is only a hint: a pipe has none, and a file may grow while it is read.
            long length = source.CanSeek ? source.Length : 0;
            if (length > maxBytes)
            {
                return null;
            }

            using MemoryStream bytes = new((int)length);
            byte[] chunk = new byte[64 * 1024];
            while (await source.ReadAsync(chunk, cancellationToken).ConfigureAwait(false) is > 0 and int count)
            {
                if (bytes.Length + count > maxBytes)
                {
                    return null;
                }

                await bytes.WriteAsync(chunk.AsMemory(0, count), cancellationToken).ConfigureAwait(false);
            }

            return bytes.Length == bytes.Capacity ? bytes.GetBuffer() : bytes.ToArray();
        }
    }
}
