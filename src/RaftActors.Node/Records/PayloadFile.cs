using System.Text;
using System.Text.Json;
using RaftActors.Node.Migration;

namespace RaftActors.Node.Records;

/// <summary>A payload in a file, where somebody edits it.</summary>
internal static class PayloadFile
{
    private static readonly Encoding[] Encodings =
    [
        new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>Only its owner can read the file. An existing one may hold somebody's edits, and is left alone.</summary>
    public static async Task SaveAsync(string path, byte[] bytes)
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        bool isCreated = false;
        try
        {
            FileStream file = new(path, options);
            isCreated = true;
            await using (file.ConfigureAwait(false))
            {
                await file.WriteAsync(bytes).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            if (isCreated)
            {
                File.Delete(path);
            }

            throw new MigrationException($"The payload cannot be saved as a new file '{path}': {e.Message}", ExitCode.Storage, e);
        }
    }

    public static async Task<byte[]> ReadAsync(string path, int maxBytes)
    {
        try
        {
            FileStream file = File.OpenRead(path);
            await using (file.ConfigureAwait(false))
            {
                // A pipe or a device has no length.
                long length = file.CanSeek ? file.Length : 0;
                using MemoryStream bytes = new(length <= maxBytes ? (int)length : 0);
                byte[] chunk = new byte[1 << 16];
                while (length <= maxBytes && await file.ReadAsync(chunk).ConfigureAwait(false) is > 0 and var count)
                {
                    length = Math.Max(length, bytes.Length + count);
                    await bytes.WriteAsync(chunk.AsMemory(0, length <= maxBytes ? count : 0)).ConfigureAwait(false);
                }

                return length > maxBytes ? throw new MigrationException($"'{path}' is too large: the limit is {maxBytes >> 20} MiB.")
                    : bytes.Length == bytes.Capacity ? bytes.GetBuffer()
                    : bytes.ToArray();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new MigrationException($"'{path}' cannot be read: {e.Message}", ExitCode.Storage, e);
        }
    }

    /// <summary>Undoes what editors do to text and the old payload does not have. Any other bytes stay as they are.</summary>
    /// <param name="bytes">The file.</param>
    /// <param name="old">The payload that it replaces.</param>
    /// <param name="notes">Gets a sentence for each change.</param>
    public static byte[] Restore(byte[] bytes, byte[] old, List<string> notes)
    {
        List<string> undone = [];
        if (Array.Find(Encodings, e => bytes.AsSpan().StartsWith(e.Preamble) && !old.AsSpan().StartsWith(e.Preamble)) is { } encoding
            && TryConvert(bytes, encoding) is { } converted)
        {
            bytes = converted;
            undone.Add("in UTF-8 without a byte order mark");
        }

        if (IsPlainText(old) && IsPlainText(bytes))
        {
            if (!old.Contains((byte)'\r') && bytes.AsSpan().IndexOf("\r\n"u8) >= 0)
            {
                bytes = [.. bytes.Where((b, i) => b != '\r' || i + 1 == bytes.Length || bytes[i + 1] != '\n')];
                undone.Add("with LF for CRLF");
            }

            if (old is not [.., (byte)'\n'] && bytes is [.., (byte)'\n'])
            {
                bytes = bytes.AsSpan().TrimEnd("\r\n"u8).ToArray();
                undone.Add("without the line break at its end");
            }
        }

        if (undone.Count > 0)
        {
            notes.Add($"The file's text is stored {string.Join(", and ", undone)}. To store its exact bytes, add --raw.");
        }

        return bytes;
    }

    /// <summary>The line of the first error, counted from 1; null for valid JSON.</summary>
    public static long? JsonErrorIn(byte[] bytes)
    {
        try
        {
            for (Utf8JsonReader json = new(bytes, new JsonReaderOptions { MaxDepth = 1000 }); json.Read();)
            {
                json.Skip();
            }

            return System.Text.Unicode.Utf8.IsValid(bytes) ? null : 1;
        }
        catch (JsonException e)
        {
            return e.LineNumber + 1 ?? 1;
        }
    }

    private static byte[]? TryConvert(byte[] bytes, Encoding encoding)
    {
        try
        {
            int mark = encoding.Preamble.Length;
            byte[] text = Encoding.Convert(encoding, Encodings[0], bytes, mark, bytes.Length - mark);
            return IsPlainText(text) ? text : null;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    // Binary formats are often valid UTF-8, but seldom without control characters.
    private static bool IsPlainText(byte[] bytes) =>
        System.Text.Unicode.Utf8.IsValid(bytes) && Array.TrueForAll(bytes, static b => b is >= 0x20 or 9 or 10 or 13);
}
