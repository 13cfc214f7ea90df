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
    private const int Level = 3;

    public static string PathIn(string series) => Path.Combine(series, "headers.json.zst");

    /// <summary>Leaves out the files that cannot be read.</summary>
    public static byte[] Encode(string series)
    {
        using MemoryStream packed = new();
        using (CompressionStream zstd = new(packed, Level))
        {
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            IEnumerable<StoredHeader> headers =
                FolderLayout.FilesIn(series).Select(number => LogFile.TryReadHeader(series, number)).OfType<StoredHeader>();
            JsonSerializer.Serialize(zstd, headers, LogFile.Json);
        }

        return packed.ToArray();
    }

    /// <summary>The headers by the numbers of their files; none if the summary is missing or damaged.</summary>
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
