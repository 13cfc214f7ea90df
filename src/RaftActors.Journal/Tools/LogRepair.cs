using System.Globalization;
using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;
using RaftActors.Journal.Storage;
using RaftActors.Journal.Wal;

namespace RaftActors.Journal;

/// <summary>Ends a log before its first damage. See <see cref="JournalTool.Repair"/>, which holds the log's lock meanwhile.</summary>
internal static class LogRepair
{
    private static FileSystem Files => FileSystem.Instance;

    public static JournalRepair Run(string directory)
    {
        if (FindDamage(directory) is not { } first)
        {
            return new JournalRepair(null, null, 0);
        }

        // Only when the segments that were cut short have their size back can the reader tell whether records are missing.
        List<(ulong Number, string Path)> segments = LogReader.Find(Files, directory);
        Dictionary<string, long> cut = segments.Select(s => (s.Path, new FileInfo(s.Path).Length))
            .Where(file => file.Length < HeaderOf(file.Path)?.Capacity).ToDictionary();
        string aside = Path.Combine(directory, "damaged-" + DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmssfff", CultureInfo.InvariantCulture));
        JournalDamagedException? damage;
        try
        {
            cut.ToList().ForEach(file => Wipe(file.Key, file.Value));
            damage = cut.Count == 0 ? first : FindDamage(directory);
            if (damage is not null && WhyRefused(damage, segments) is { } why)
            {
                throw new JournalException(why, damage);
            }

            Files.CreateDirectory(aside);
        }
        catch
        {
            // Otherwise a log that has lost its end would pass for intact.
            cut.ToList().ForEach(file => SetLength(file.Key, file.Value));
            throw;
        }

        long lost = damage is null ? 0 : CutOff(damage, segments, aside);
        foreach (string path in cut.Keys.Where(path => !File.Exists(In(aside, path))))
        {
            File.Copy(path, In(aside, path));
        }

        Files.SyncDirectory(aside);
        Files.SyncDirectory(directory);
        return new JournalRepair(first.Message, aside, lost);
    }

    private static string In(string folder, string path) => Path.Combine(folder, Path.GetFileName(path));

    private static JournalDamagedException? FindDamage(string directory)
    {
        try
        {
            LogReader.Close(LogReader.Read(Files, directory, StorageMode.Read).State);
            return null;
        }
        catch (JournalDamagedException e)
        {
            return e;
        }
    }

    private static string? WhyRefused(JournalDamagedException damage, List<(ulong Number, string Path)> segments)
    {
        if (SegmentHeader.NumberOf(damage.File) is not { } damaged)
        {
            return $"This cannot be repaired: {damage.Message}";
        }

        if (segments.Count == 0 || damaged < segments[0].Number)
        {
            return $"The beginning of the log is missing, which cannot be repaired: {damage.Message}";
        }

        // A segment is deleted after its live events have been written again. Those copies would be cut off with the rest.
        bool keepsAny = damaged > segments[0].Number || damage.Offset >= SegmentHeader.Length;
        return keepsAny && segments[0].Number > damage.TrimmedTo + 1
            ? $"This cannot be repaired, and nothing was changed: the records before the damage in {damage.File} are incomplete without "
                + "those after it. Replace the node, or restore a backup."
            : null;
    }

    /// <summary>Moves everything from the damage on to the folder. Returns how many intact records were among that.</summary>
    private static long CutOff(JournalDamagedException damage, List<(ulong Number, string Path)> segments, string aside)
    {
        ulong damaged = SegmentHeader.NumberOf(damage.File)!.Value;
        long lost = 0;
        foreach ((ulong number, string path) in segments.Where(s => s.Number >= damaged).Reverse())
        {
            bool keep = number == damaged && damage.Offset >= SegmentHeader.Length;
            lost += CountIntact(path, keep ? (int)damage.Offset : SegmentHeader.Length);
            if (keep)
            {
                File.Copy(path, In(aside, path));
                Wipe(path, damage.Offset);
            }
            else
            {
                HeldFiles.Retry(path, () => Files.Rename(path, In(aside, path)));
            }
        }

        return lost;
    }

    private static long CountIntact(string path, int from)
    {
        if (HeaderOf(path) is not { } header)
        {
            return 0;
        }

        byte[] content = File.ReadAllBytes(path);
        uint salt = RecordFormat.SaltState(header.Salt);
        long count = 0;
        int at = from;
        while (at < content.Length)
        {
            bool intact = RecordFormat.TryParse(content.AsSpan(at), salt, out int length);
            count += intact ? 1 : 0;
            at += intact ? RecordFormat.Padded(length) : RecordFormat.Alignment;
        }

        return count;
    }

    /// <summary>Null if the header is not intact. The rest of the segment may be cut short.</summary>
    private static SegmentHeader? HeaderOf(string path)
    {
        using IStorageFile file = HeldFiles.Retry(path, () => Files.Open(path, StorageMode.Read));
        byte[] block = new byte[SegmentHeader.Length];
        try
        {
            return SegmentHeader.Parse(block.AsSpan(0, file.Read(block, 0)), path, fileLength: long.MaxValue);
        }
        catch (JournalException)
        {
            return null;
        }
    }

    /// <summary>Writes zeroes from this offset to the segment's full size.</summary>
    private static void Wipe(string path, long from)
    {
        long capacity = HeaderOf(path)?.Capacity ?? 0;
        using IStorageFile file = HeldFiles.Retry(path, () => Files.Open(path, StorageMode.ReadWrite));
        byte[] zeroes = new byte[256 * 1024];
        long length = Math.Max(file.Length, capacity);
        for (long at = from; at < length; at += zeroes.Length)
        {
            file.Write(zeroes.AsSpan(0, (int)Math.Min(zeroes.Length, length - at)), at);
        }

        file.Sync(metadata: true);
    }

    private static void SetLength(string path, long length)
    {
        using SafeFileHandle handle = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
        RandomAccess.SetLength(handle, length);
    }
}
