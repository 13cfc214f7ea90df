using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>Follows the log files of one node, and keeps its latest row for each stream.</summary>
internal sealed class NodeRows(string folder, NodeId node)
{
    private string? _series;
    private int _next;

    public string Name { get; } = Path.GetFileName(folder);

    public NodeId Node => node;

    /// <summary>The header of its latest file; null if none could be read.</summary>
    public LogHeader? Last { get; private set; }

    /// <summary>The streams that the node runs.</summary>
    public Dictionary<StreamKey, StreamRow> Rows { get; } = [];

    /// <summary>Reads the files that have appeared since the last call. It blocks.</summary>
    public void Refresh()
    {
        try
        {
            // The newest series may have no file yet.
            foreach ((string name, _, _) in Enumerable.Reverse(FolderLayout.SeriesIn(folder)))
            {
                if (Read(name) || name == _series)
                {
                    break;
                }
            }
        }
        catch (Exception e) when (e is BackupException or UnauthorizedAccessException)
        {
            // What cannot be read does not count, so this node saves those entries itself.
            Rows.Clear();
        }
    }

    private bool Read(string series)
    {
        bool hasRead = false;
        while (LogFile.ReadHeader(Path.Combine(folder, series), series == _series ? _next : 0)?.Header is { } header)
        {
            if (header.Number == 0)
            {
                Rows.Clear();
            }

            Array.ForEach(header.Stopped ?? [], key => Rows.Remove(key));
            Array.ForEach(header.Streams, row => Rows[row.Key] = row.WithoutEntries());
            (_series, _next, Last, hasRead) = (series, header.Number + 1, header, true);
        }

        return hasRead;
    }
}
