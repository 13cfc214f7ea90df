using System.Text.Json;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace RaftActors.Internal.Operations.BackupFolder;

/// <summary>
/// One file with the headers of all log files of a series that has ended, so that a restore need not open each. Nothing depends on it:
/// what it lacks is read from the log files. The methods block.
/// </summary>
/// <remarks>It is a JSON array of <see cref="StoredHeader"/>, in a Zstandard frame with a checksum.</remarks>
internal static class SeriesSummary
{
    /// <summary>The Zstandard level of a summary.</summary>
    private const int CompressionLevel = 3;

    /// <summary>
    /// The path of the summary of a series of log files, which repeats all their headers, given the folder of that series.
    /// </summary>
    public static string PathIn(string series) => Path.Combine(series, "headers.json.zst");

    /// <summary>Reads the headers of a series' log files, and returns the bytes of their summary. Unreadable files are left out.</summary>
    public static byte[] Encode(string series)
    {
        using MemoryStream packed = new();
        using (CompressionStream zstd = new(packed, CompressionLevel))
        {
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            IEnumerable<StoredHeader> headers =
                FolderLayout.FilesIn(series).Select(number => LogFile.TryReadHeader(series, number)).OfType<StoredHeader>();
            JsonSerializer.Serialize(zstd, headers, LogFile.Json);
        }

        return packed.ToArray();
    }

    /// <summary>
    /// Reads a series' summary, and returns the headers by their file numbers; none if the summary is missing or damaged.
    /// </summary>
    public static Dictionary<int, StoredHeader> Read(string series)
    {
        try
        {
            using FileStream file = LogFile.Open(PathIn(series));
            using DecompressionStream content = new(file);
            using MemoryStream json = new();
            content.CopyTo(json);
            return JsonSerializer.Deserialize<StoredHeader[]>(json.GetBuffer().AsSpan(0, (int)json.Length), LogFile.Json)!
                .ToDictionary(static stored => stored.Header.Number);
        }
        catch (Exception e) when (e is IOException or ZstdException or JsonException)
        {
            return [];
        }
    }
}
