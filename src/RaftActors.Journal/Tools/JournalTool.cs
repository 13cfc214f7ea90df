using System.Globalization;
using RaftActors.Journal.Storage;
using RaftActors.Journal.Wal;

namespace RaftActors.Journal;

/// <summary>One record of a log, in readable form.</summary>
/// <param name="File">Name of the segment file.</param>
/// <param name="Offset">Where in the file the record begins.</param>
/// <param name="Lsn">Its number in the log.</param>
/// <param name="Kind">name, event, delete, head, trim or mark.</param>
/// <param name="PersistenceId">The persistence ID; empty for records of the log itself.</param>
/// <param name="SequenceNr">Number of an event; highest number of a delete or head.</param>
/// <param name="SerializerId">Of an event.</param>
/// <param name="Manifest">Of an event; the text of a name.</param>
/// <param name="Timestamp">Of an event, UTC.</param>
/// <param name="Bytes">Length of an event's payload.</param>
internal sealed record JournalRecord(
    string File, long Offset, ulong Lsn, string Kind, string PersistenceId, long SequenceNr, int SerializerId, string Manifest, DateTime Timestamp, int Bytes);

/// <summary>What a log holds.</summary>
/// <param name="Segments">How many segment files.</param>
/// <param name="Records">How many records.</param>
/// <param name="PersistenceIds">How many persistence ids.</param>
/// <param name="Events">How many events that are not deleted.</param>
/// <param name="LiveBytes">Bytes of these.</param>
/// <param name="UsedBytes">Bytes of all records.</param>
/// <param name="NextLsn">Number that the next record will have.</param>
/// <param name="TornTail">The write at the end that a crash cut off, as file and offset; null when there is none. The next start drops it.</param>
internal sealed record JournalReport(
    int Segments, long Records, int PersistenceIds, long Events, long LiveBytes, long UsedBytes, ulong NextLsn, string? TornTail)
{
    /// <summary>The persistence ids, in no order.</summary>
    public IReadOnlyCollection<string> Names { get; init; } = [];
}

/// <summary>What a repair did.</summary>
/// <param name="Damage">What was wrong; null when nothing was, and then nothing was changed.</param>
/// <param name="MovedTo">The folder with the damaged segment as it was and all later segments.</param>
/// <param name="LostRecords">Intact records after the damage, which are no longer in the log.</param>
internal sealed record JournalRepair(string? Damage, string? MovedTo, long LostRecords);

/// <summary>Reads, checks and repairs the files of a log that no process has open.</summary>
internal static class JournalTool
{
    /// <summary>Calls <paramref name="visit"/> for every record, in order.</summary>
    /// <exception cref="JournalException">The log is in use, or damaged; the records before the damage were visited.</exception>
    public static void Dump(string directory, Action<JournalRecord> visit)
    {
        ArgumentNullException.ThrowIfNull(visit);
        using IDisposable taken = Take(directory);
        LogReader.Close(LogReader.Read(FileSystem.Instance, directory, StorageMode.Read, (segment, offset, record) => visit(Describe(segment, offset, record))).State);
    }

    /// <summary>Reads the whole log, and verifies all checksums and the order of all records.</summary>
    /// <exception cref="JournalDamagedException">The log is damaged; says where.</exception>
    /// <exception cref="JournalException">The log is in use or cannot be read.</exception>
    public static JournalReport Verify(string directory)
    {
        using IDisposable taken = Take(directory);
        LogContent content = LogReader.Read(FileSystem.Instance, directory, StorageMode.Read);
        try
        {
            return new JournalReport(
                content.State.Segments.Count,
                content.Records,
                content.State.Streams.Count,
                content.State.Streams.Values.Sum(s => s.Events.Count),
                content.State.Segments.Values.Sum(s => s.LiveBytes),
                content.State.Segments.Values.Sum(s => (long)s.End - SegmentHeader.Length),
                content.NextLsn,
                content.Cut is { } cut ? string.Create(CultureInfo.InvariantCulture, $"{cut.File}, offset {cut.Offset}") : null)
            {
                Names = [.. content.State.Streams.Keys],
            };
        }
        finally
        {
            LogReader.Close(content.State);
        }
    }

    /// <summary>
    /// Truncates a damaged log before the damage. The original damaged segment and all later ones are kept in a separate folder.
    /// Acknowledged events after the damage are lost from this log, so use it only if you accept that.
    /// </summary>
    /// <exception cref="JournalException">The log is in use, or the damage is of a kind that this cannot repair.</exception>
    public static JournalRepair Repair(string directory)
    {
        using IDisposable taken = Take(directory);
        return LogRepair.Run(directory);
    }

    private static IDisposable Take(string directory) => Directory.Exists(directory)
        ? LogWriter.TakeLock(FileSystem.Instance, directory, TimeSpan.Zero)
        : throw new JournalException($"There is no directory {directory}.");

    private static JournalRecord Describe(Segment segment, int offset, ReadOnlySpan<byte> record)
    {
        RecordType type = RecordFormat.TypeOf(record);
        string kind = type.ToString().ToLowerInvariant();
        string file = Path.GetFileName(segment.Path);
        ulong lsn = RecordFormat.LsnOf(record);
        return type switch
        {
            RecordType.Event => new JournalRecord(
                file, offset, lsn, kind, Name(segment, RecordFormat.ReferenceOf(record)), RecordFormat.SequenceNrOf(record), RecordFormat.SerializerOf(record),
                Name(segment, RecordFormat.ManifestOf(record)), new DateTime(RecordFormat.TicksOf(record), DateTimeKind.Utc), RecordFormat.PayloadOf(record).Length),
            RecordType.Delete or RecordType.Head => new JournalRecord(
                file, offset, lsn, kind, Name(segment, RecordFormat.ReferenceOf(record)), RecordFormat.HighestOf(record), 0,
                string.Create(CultureInfo.InvariantCulture, $"deleted to {RecordFormat.DeletedToOf(record)}"), default, 0),
            RecordType.Name => new JournalRecord(file, offset, lsn, kind, "", RecordFormat.ReferenceOf(record), 0, RecordFormat.NameOf(record), default, 0),
            RecordType.Trim => new JournalRecord(file, offset, lsn, kind, "", (long)RecordFormat.TrimmedToOf(record), 0, "", default, 0),
            _ => new JournalRecord(file, offset, lsn, kind, "", 0, 0, "", default, 0),
        };
    }

    private static string Name(Segment segment, uint reference) => reference < (uint)segment.Names.Count ? segment.Names[(int)reference] : "?";
}
