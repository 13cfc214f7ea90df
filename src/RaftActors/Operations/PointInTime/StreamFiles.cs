using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// What the files in one node's folder hold of one stream. <see cref="NodeFiles"/> fills it, and a <see cref="Timeline"/> joins those of
/// all nodes. Times are Unix milliseconds.
/// </summary>
internal sealed class StreamFiles(NodeFiles node, StreamKey key)
{
    /// <summary>The folder of the node that wrote these files.</summary>
    public NodeFiles Node => node;

    public StreamKey Key => key;

    /// <summary>The stream's latest row, without its entries; null if the node has only a whole backup of it.</summary>
    public StreamRow? Row { get; private set; }

    /// <summary>True if any of the node's rows for the stream is more than a placeholder.</summary>
    public bool IsBackedUp { get; private set; }

    /// <summary>The time of the earliest log file that has a row for the stream.</summary>
    public long FirstListed { get; private set; } = long.MaxValue;

    /// <summary>The time of the last log file at which the node still listed the stream.</summary>
    public long LastListed { get; private set; }

    /// <summary>
    /// Set if the node's log files after its latest description (row) of the stream, and before this time in Unix milliseconds, are missing
    /// or damaged. They may have had more entries, so the saved ones do not count as the newest. 0 if there are no such files, or a later
    /// row has been read.
    /// </summary>
    public long UnreadableUntil { get; private set; }

    /// <summary>The blocks of the stream's consecutive entries (runs) in this node's log files, in the order of the files.</summary>
    public List<StoredRun> Runs { get; } = [];

    /// <summary>The stream's whole backups in this node's folder.</summary>
    public List<WholeFile> Wholes { get; } = [];

    /// <summary>The entries that, according to this node's rows, the log has decided to skip.</summary>
    public List<StreamRow.Skip> Skips { get; } = [];

    /// <summary>The migrations that this node's rows report among the entries.</summary>
    public List<StreamRow.Migration> Migrations { get; } = [];

    /// <summary>
    /// One item for each of the stream's rows in the node's log files: the saved entries ended at <c>Index</c>, and no later one was
    /// committed up to <c>Time</c>, which is 0 if that is not known. <c>IsBehind</c> is true if the member already had later entries. A
    /// restore learns from these until when the saved entries are complete.
    /// </summary>
    public List<(long Index, long Time, bool IsBehind)> Ends { get; } = [];

    /// <summary>
    /// The whole backups that the node's log files name as the base of the saved entries. Each has the last saved index and the time of the
    /// latest file that relied on it. A verification checks that the backup and those entries still exist.
    /// </summary>
    public Dictionary<Chain.WholeBackup, (long End, long Time)> ReferencedWholes { get; } = [];

    /// <summary>The versions of SQLite that the member has had, each with the entries that it may have applied, oldest first.</summary>
    public List<(string Version, long After, long Last)> SqliteVersions { get; } = [];

    /// <summary>
    /// Takes in the stream's description (row) from the node's next log file, written at this time. It becomes the latest one, and its
    /// skipped entries, migrations and last saved index are collected.
    /// </summary>
    public void AddRow(StreamRow row, long time)
    {
        AddSqliteVersion(row);
        Row = row.WithoutEntries();
        IsBackedUp |= !row.IsPlaceholder;
        FirstListed = Math.Min(FirstListed, time);
        UnreadableUntil = 0;
        Skips.AddRange(row.Skips ?? []);
        Migrations.AddRange(row.Migrations ?? []);
        Ends.Add((row.Chain.End, row.BehindSince ?? 0, row.BehindSince is not null));
        ConfirmRowAt(time);
    }

    /// <summary>
    /// Records that files before this time cannot be read. They may have replaced the latest row, so that is not confirmed further.
    /// </summary>
    public void MarkUnreadable(long until) => UnreadableUntil = Math.Max(UnreadableUntil, until);

    /// <summary>
    /// Records that the node's latest description (row) of the stream still held when it wrote a log file at this time. If the member was
    /// up to date and had saved everything, nothing else had been committed by then, less the delay with which a follower learns of
    /// commits. After an unreadable file, only <see cref="LastListed"/> advances.
    /// </summary>
    public void ConfirmRowAt(long time)
    {
        LastListed = Math.Max(LastListed, time);
        if (UnreadableUntil > 0)
        {
            return;
        }

        if (Row is { Term: > 0, BehindSince: null })
        {
            Ends[^1] = (Row.Chain.End, time - Row.Slack, false);
        }

        if (Row?.Chain.Whole is { } whole)
        {
            ReferencedWholes[whole] = (Row.Chain.End, time);
        }
    }

    /// <summary>
    /// Extends the range of entries of the member's last SQLite version to a row's end, and begins a new range if it has changed.
    /// </summary>
    private void AddSqliteVersion(StreamRow row)
    {
        if (row.SqliteVersion is not { } version)
        {
            return;
        }

        // Also if the version has changed: the first row after a restart may have entries that the previous process has applied.
        if (SqliteVersions is [.., var previous])
        {
            SqliteVersions[^1] = previous with { Last = Math.Max(previous.Last, row.Chain.End) };
        }

        if (SqliteVersions.LastOrDefault().Version != version)
        {
            SqliteVersions.Add((version, row.Runs is [var first, ..] ? first.After : row.Chain.End, row.Chain.End));
        }
    }
}
