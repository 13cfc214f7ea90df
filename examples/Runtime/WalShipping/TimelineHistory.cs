using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using NpgsqlTypes;

namespace WalShipping;

/// <summary>Decides whether the timeline of a promoted server continues the archive.</summary>
internal static class TimelineHistory
{
    // Every WAL page starts with a header, the first page of a segment with a longer one.
    private const uint PageHeaderSize = 24;
    private const uint SegmentHeaderSize = 40;
    private const int PageSizeOffset = 36;

    public static string FileOf(uint timeline) => timeline.ToString("X8", CultureInfo.InvariantCulture) + ".history";

    /// <summary>The position at which a timeline leaves the archive's.</summary>
    /// <exception cref="InvalidDataException">Following it would lose acknowledged commits, or leave a gap.</exception>
    public static ulong BranchPoint(byte[] history, ArchivePosition archive, string folder)
    {
        // One line for each ancestor: its timeline, the position at which it was left, a reason.
        string[] parent = Encoding.UTF8.GetString(history).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Last(line => !line.StartsWith('#')).Split('\t');
        ulong branch = (ulong)NpgsqlLogSequenceNumber.Parse(parent[1]);
        NpgsqlLogSequenceNumber end = new(archive.End);
        string? problem =
            uint.Parse(parent[0], CultureInfo.InvariantCulture) != archive.Timeline
                ? $"branches from timeline {parent[0]}, but the archive is on timeline {archive.Timeline}"
            : archive.Database.SegmentStart(branch) > archive.End
                ? $"branches at {parent[1]}, which leaves a gap after the end of the archive at {end}"
            : HasWholeRecordAt(branch, archive, folder)
                ? $"branches at {parent[1]}, before acknowledged WAL that ends at {end}"
            : null;
        return problem is null ? branch : throw new InvalidDataException($"its timeline {problem}. Restore it from a complete archive");
    }

    // A primary can die while it sends a record. Recovery rightly stops before that fragment, which acknowledged no commit.
    private static bool HasWholeRecordAt(ulong position, ArchivePosition archive, string folder)
    {
        if (position >= archive.End)
        {
            return false;
        }

        string path = Path.Combine(folder, archive.Database.FileOf(archive.Timeline, position));
        if (!File.Exists(path))
        {
            return true; // So old that the operator has deleted the segment.
        }

        using SafeFileHandle segment = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        uint pageSize = NumberAt(PageSizeOffset);
        position = AfterHeader(position);

        // A record starts with its length, which does not count the page headers in between.
        for (ulong left = Math.Max(1, NumberAt((long)(position % archive.Database.SegmentSize))); left > 0;)
        {
            position = AfterHeader(position);
            ulong part = Math.Min(left, pageSize - (position % pageSize));
            (position, left) = (position + part, left - part);
        }

        return position <= archive.End;

        ulong AfterHeader(ulong at) =>
            at + (at % archive.Database.SegmentSize == 0 ? SegmentHeaderSize : at % pageSize == 0 ? PageHeaderSize : 0);

        uint NumberAt(long offset)
        {
            Span<byte> bytes = stackalloc byte[sizeof(uint)];
            RandomAccess.Read(segment, bytes, offset);
            return BitConverter.ToUInt32(bytes);
        }
    }
}
