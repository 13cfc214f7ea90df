using System.Text;

namespace RaftActors.Internal.Configuration.Files;

/// <summary>Reads the files that users write, such as settings and SQL, and detects the encoding that their editor has chosen.</summary>
internal static class TextFile
{
    /// <summary>The character that <see cref="Decode"/> puts in place of invalid bytes. A parser may accept it in a comment.</summary>
    public const char NotText = '\uFFFD';

    /// <summary>Detects the encoding, and the length of the byte order mark. The encoding throws on invalid bytes.</summary>
    /// <remarks>UTF-16 without a mark is recognized by the zero byte of its first character, which is ASCII in all our formats.</remarks>
    public static (Encoding Encoding, int Mark) EncodingOf(ReadOnlySpan<byte> start) => start switch
    {
        [0xEF, 0xBB, 0xBF, ..] => (new UTF8Encoding(false, throwOnInvalidBytes: true), 3),
        [0xFF, 0xFE, 0, 0, ..] => (new UTF32Encoding(bigEndian: false, false, throwOnInvalidCharacters: true), 4),
        [0, 0, 0xFE, 0xFF, ..] => (new UTF32Encoding(bigEndian: true, false, throwOnInvalidCharacters: true), 4),
        [0xFF, 0xFE, ..] => (new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true), 2),
        [0xFE, 0xFF, ..] => (new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true), 2),
        [not 0, 0, ..] => (new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true), 0),
        [0, not 0, ..] => (new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true), 0),
        _ => (new UTF8Encoding(false, throwOnInvalidBytes: true), 0),
    };

    /// <summary>Decodes a file without its byte order mark. Line ends are kept, and invalid bytes become <see cref="NotText"/>.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        (Encoding strict, int mark) = EncodingOf(bytes);
        return Encoding.GetEncoding(strict.CodePage).GetString(bytes[mark..]);
    }

    /// <summary>Reads and decodes a configuration file.</summary>
    /// <exception cref="IOException">It cannot be read, or is too large.</exception>
    /// <exception cref="UnauthorizedAccessException">This process may not read it.</exception>
    public static async Task<string> ReadAsync(string path, int maxBytes, CancellationToken cancellationToken) => Decode(
        await ReadBytesAsync(File.OpenRead(path), maxBytes, cancellationToken).ConfigureAwait(false)
        ?? throw new IOException($"It has more than {maxBytes} bytes, the limit for a configuration file."));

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
