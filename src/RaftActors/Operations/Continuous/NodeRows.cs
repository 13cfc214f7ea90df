using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// Follows the log files that one node writes to the backup folder, and keeps that node's latest row for each stream. A row says which of
/// the stream's entries are saved, so other nodes learn from it what they need not save.
/// </summary>
internal sealed class NodeRows(string folder, NodeId node)
{
    /// <summary>
    /// The name of the series (a folder of numbered log files) that the latest file was read from; null before the first.
    /// </summary>
    private string? _series;

    /// <summary>The number of the next log file to read in <see cref="_series"/>.</summary>
    private int _nextFile;

    /// <summary>True once a log file had more than placeholders, or could not be read.</summary>
    private bool _mayHaveEntries;

    /// <summary>The name of the node's folder within the backup folder.</summary>
    public string Name { get; } = Path.GetFileName(folder);

    /// <summary>The node that writes this folder.</summary>
    public NodeId Node => node;

    /// <summary>The header of the node's latest log file; null if none could be read.</summary>
    public LogHeader? Last { get; private set; }

    /// <summary>The latest row of each stream that the node lists, without its entries. Empty after a file could not be read.</summary>
    public Dictionary<StreamKey, StreamRow> Rows { get; } = [];

    /// <summary>
    /// Reads the log files that the node has added to its newest series since the last call, and updates its rows. It blocks.
    /// </summary>
    public void Refresh()
    {
        try
        {
            // The newest series may have no file yet.
            foreach ((string name, _, _) in Enumerable.Reverse(FolderLayout.SeriesIn(folder)))
            {
                bool hasRead = ReadNewFiles(name);
                if (hasRead || name == _series)
                {
                    break;
                }
            }
        }
        catch (Exception e) when (e is BackupException or UnauthorizedAccessException)
        {
            // What cannot be read does not count, so this node saves those entries itself.
            Rows.Clear();
            _mayHaveEntries = true;
        }
    }

    /// <summary>False if the node has saved nothing here, as when it lost its disk just after its first file. It blocks.</summary>
    public bool MayHoldData() => _mayHaveEntries
        || FolderLayout.SeriesIn(folder).Any(series => series.Name != _series)
        || FolderLayout.WholesIn(folder).Any()
        || FolderLayout.PartialsIn(folder).Any();

    /// <summary>When the oldest series that the folder still has began, in Unix milliseconds; null if it has none. It blocks.</summary>
    public long? ReadBeginning() => FolderLayout.SeriesIn(folder) is [var oldest, ..] ? oldest.Time : null;

    /// <summary>
    /// True if a later folder is of a cluster that has taken the place of this one: it has the same declared streams, with other identities
    /// and in a later epoch. A folder without an address does not count, because release 0.7.0 may have written it for a rehearsal.
    /// </summary>
    public bool IsSucceededBy(NodeRows later)
    {
        (StreamRow Own, StreamRow Later)[] shared =
        [
            .. from own in Rows.Values
               where own.Catalog is null && !own.IsPlaceholder
               join other in later.Rows.Values on own.Key.Id equals other.Key.Id
               select (own, other),
        ];
        return later.Last?.Address is not null
            && shared.All(pair => pair.Own.Key.Identity != pair.Later.Key.Identity)
            && shared.Any(pair => Epochs.IsAfterLeap(new Term(pair.Later.DurableTerm))
                && pair.Later.DurableTerm > Math.Max(pair.Own.DurableTerm, pair.Own.Term));
    }

    /// <summary>Applies the unread log files of a series to <see cref="Rows"/>. The first file of a series replaces all rows.</summary>
    /// <returns>True if there was at least one such file.</returns>
    private bool ReadNewFiles(string series)
    {
        bool hasRead = false;
        while (LogFile.ReadHeader(Path.Combine(folder, series), series == _series ? _nextFile : 0)?.Header is { } header)
        {
            if (header.Number == 0)
            {
                Rows.Clear();
            }

            Array.ForEach(header.Stopped ?? [], key => Rows.Remove(key));
            Array.ForEach(header.Streams, row => Rows[row.Key] = row.WithoutEntries());
            _mayHaveEntries |= !Array.TrueForAll(header.Streams, row => row.IsPlaceholder);
            _series = series;
            _nextFile = header.Number + 1;
            Last = header;
            hasRead = true;
        }

        return hasRead;
    }
}
