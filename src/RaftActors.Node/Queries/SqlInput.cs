using System.Text;
using RaftActors.Internal.Configuration.Files;

namespace RaftActors.Node.Queries;

/// <summary>Reads statements from a file or from standard input.</summary>
internal static class SqlInput
{
    private const int MaxBytes = 16 << 20;

    /// <summary>Reads the file, or standard input if it is null. Line ends are kept, because they may be part of a literal.</summary>
    /// <exception cref="InvalidDataException">The input is too large, or is not text.</exception>
    public static async Task<string> ReadAsync(string? file, CancellationToken cancellationToken)
    {
        (string name, Stream source) = file is null ? ("Standard input", Console.OpenStandardInput()) : (file, File.OpenRead(file));
        byte[] bytes = await TextFile.ReadBytesAsync(source, MaxBytes, cancellationToken).ConfigureAwait(false)
            ?? throw new InvalidDataException($"{name} has more than {MaxBytes >> 20} MiB. Split it into several changes.");
        try
        {
            // SQLite would silently stop at a zero.
            string text = TextFile.EncodingOf(bytes).Encoding.GetString(bytes).TrimStart('\uFEFF');
            return text.IndexOf('\0', StringComparison.Ordinal) is >= 0 and int zero ? throw NoTextAfter(text[..zero]) : text;
        }
        catch (DecoderFallbackException e)
        {
            throw NoTextAfter(TextFile.Decode(bytes[..Math.Clamp(e.Index, 0, bytes.Length)]));
        }

        InvalidDataException NoTextAfter(string valid) =>
            new($"{name}, line {valid.AsSpan().Count('\n') + 1}: this is not text in UTF-8, or in UTF-16 with a byte order mark.");
    }
}
