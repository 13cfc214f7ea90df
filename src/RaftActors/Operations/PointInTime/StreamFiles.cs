using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>What the files of one node say about one stream.</summary>
internal sealed class StreamFiles(NodeFiles node, StreamKey key)
{
    public NodeFiles Node => node;

    public StreamKey Key => key;

    /// <summary>The latest row; null if only a whole backup was found.</summary>
    public StreamRow? Row { get; private set; }

    public long FirstListed { get; private set; } = long.MaxValue;

    public long LastListed { get; private set; }

    /// <summary>Files from before this time cannot be read, and may have had entries that no later row speaks of; 0 for none.</summary>
    public long DoubtUntil { get; private set; }

    public List<StoredRun> Runs { get; } = [];

    public List<WholeFile> Wholes { get; } = [];

    public List<StreamRow.Skip> Skips { get; } = [];

    public List<StreamRow.Migration> Migrations { get; } = [];

    /// <summary>No entry after the index was committed up to the time. If it is behind, there are such entries.</summary>
    public List<(long Index, long Time, bool IsBehind)> Ends { get; } = [];

    /// <summary>The whole backups that rows rely on, each with the latest of those rows.</summary>
    public Dictionary<Chain.Root, (long End, long Time)> Roots { get; } = [];

    /// <summary>The versions of SQLite that the member has had, each with the entries that it may have applied, oldest first.</summary>
    public List<(string Version, long After, long Last)> SqliteVersions { get; } = [];

    public void Take(StreamRow row, long time)
    {
        TakeSqliteVersion(row);
        (Row, FirstListed) = (row.WithoutEntries(), Math.Min(FirstListed, time));
        DoubtUntil = 0;
        Skips.AddRange(row.Skips ?? []);
        Migrations.AddRange(row.Migrations ?? []);
        Ends.Add((row.Chain.End, row.BehindSince ?? 0, row.BehindSince is not null));
        HoldsAt(time);
    }

    /// <summary>The latest row may have been replaced in a file from before this time, which cannot be read.</summary>
    public void Doubt(long until) => DoubtUntil = Math.Max(DoubtUntil, until);

    /// <summary>The latest row still held when a file was written at this time.</summary>
    public void HoldsAt(long time)
    {
        LastListed = Math.Max(LastListed, time);
        if (DoubtUntil > 0)
        {
            return;
        }

        if (Row is { Term: > 0, BehindSince: null })
        {
            Ends[^1] = (Row.Chain.End, time - Row.Slack, false);
        }

        if (Row?.Chain.Whole is { } whole)
        {
            Roots[whole] = (Row.Chain.End, time);
        }
    }

    private void TakeSqliteVersion(StreamRow row)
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
