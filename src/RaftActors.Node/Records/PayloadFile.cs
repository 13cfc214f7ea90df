extern alias Runtime;

using System.Text;
using System.Text.Json;
using RaftActors.Internal.Configuration.Files;
using RaftActors.Node.Migration;
using Runtime::RaftActors.Disk;

namespace RaftActors.Node.Records;

/// <summary>Saves the payload of a record to a file for editing, and reads it back.</summary>
internal static class PayloadFile
{
    /// <summary>Creates a file that only its owner can read. An existing one is left alone, because it may hold edits.</summary>
    public static async Task SaveAsync(string path, byte[] bytes)
    {
        bool isCreated = false;
        try
        {
            FileStream file = OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.Read);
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
            return await TextFile.ReadBytesAsync(File.OpenRead(path), maxBytes, CancellationToken.None).ConfigureAwait(false)
                ?? throw new MigrationException($"'{path}' is too large: the limit is {maxBytes >> 20} MiB.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new MigrationException($"'{path}' cannot be read: {e.Message}", ExitCode.Storage, e);
        }
    }

    /// <summary>Undoes the encoding and line ends that an editor has added to a text. Binary data stays as it is.</summary>
    /// <param name="bytes">The file.</param>
    /// <param name="old">The payload that it replaces.</param>
    /// <param name="notes">Gets a sentence for each change.</param>
    public static byte[] Restore(byte[] bytes, byte[] old, List<string> notes)
    {
        List<string> undone = [];
        (Encoding encoding, int mark) = TextFile.EncodingOf(bytes);
        bool isOldText = IsPlainText(old);
        bool isNewMark = !old.AsSpan().StartsWith(bytes.AsSpan(0, mark));
        if (isNewMark && encoding is not UTF32Encoding && TryConvert(bytes, encoding, mark) is { } converted)
        {
            bytes = converted;
            undone.Add("in UTF-8 without a byte order mark");
        }
        else if ((isOldText || isNewMark) && !IsPlainText(bytes))
        {
            notes.Add("Warning: the file is not plain text in UTF-8, and is stored as it is. If it is text, save it as UTF-8.");
        }

        if (isOldText && IsPlainText(bytes))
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
            JsonDocument.Parse(bytes, new JsonDocumentOptions { MaxDepth = 1000 }).Dispose();
            return System.Text.Unicode.Utf8.IsValid(bytes) ? null : 1;
        }
        catch (JsonException e)
        {
            return e.LineNumber + 1 ?? 1;
        }
    }

    private static byte[]? TryConvert(byte[] bytes, Encoding encoding, int mark)
    {
        try
        {
            byte[] text = Encoding.Convert(encoding, Encoding.UTF8, bytes, mark, bytes.Length - mark);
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
