using System.Buffers;
using System.Text;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// Reads text as editors of all systems save it: UTF-8 and UTF-16, with or without a byte-order mark, with any line ends.
/// </summary>
internal static class TextFile
{
    /// <summary>What stands for bytes that are not UTF-8: harmless in a comment, refused elsewhere by its reader.</summary>
    public const char NotText = '\uFFFD';

    /// <summary>The text of a file with <c>\n</c> as line ends.</summary>
    /// <param name="path">The file; a pipe will do.</param>
    /// <param name="maxBytes">More are refused without being read.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="IOException">It cannot be read, or is too large.</exception>
    /// <exception cref="UnauthorizedAccessException">This process may not read it.</exception>
    public static async Task<string> ReadAsync(string path, int maxBytes, CancellationToken cancellationToken)
    {
        // The length of a pipe is not known, and a file may grow while it is read.
        FileStream file = new(path, new FileStreamOptions { Options = FileOptions.Asynchronous | FileOptions.SequentialScan });
        await using (file.ConfigureAwait(false))
        {
            ArrayBufferWriter<byte> bytes = new(16 * 1024);
            while (await file.ReadAsync(bytes.GetMemory(16 * 1024), cancellationToken).ConfigureAwait(false) is > 0 and int read)
            {
                bytes.Advance(read);
                if (bytes.WrittenCount > maxBytes)
                {
                    throw new IOException($"It has more than {maxBytes} bytes, the limit for a configuration file.");
                }
            }

            return Decode(bytes.WrittenSpan);
        }
    }

    /// <summary>The text of these bytes.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        (Encoding encoding, int mark) = bytes switch
        {
            [0xEF, 0xBB, 0xBF, ..] => (Encoding.UTF8, 3),
            [0xFF, 0xFE, 0, 0, ..] => (Encoding.UTF32, 4),
            [0xFF, 0xFE, ..] => (Encoding.Unicode, 2),
            [0xFE, 0xFF, ..] => (Encoding.BigEndianUnicode, 2),

            // A configuration begins with an ASCII character: one zero byte beside it gives UTF-16 away.
            [not 0, 0, not 0, ..] or [not 0, 0] => (Encoding.Unicode, 0),
            [0, not 0, ..] => (Encoding.BigEndianUnicode, 0),
            _ => (Encoding.UTF8, 0),
        };
        return encoding.GetString(bytes[mark..]).ReplaceLineEndings("\n");
    }
}
