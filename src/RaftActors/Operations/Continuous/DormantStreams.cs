using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// The streams that this node should back up, but does not: they have not started yet, cannot start, or have saved nothing so far. The
/// node's log files list them, so that neither the retention nor a restore treats them as absent. Only the backup loop uses it.
/// </summary>
internal sealed class DormantStreams(RaftStreams node)
{
    /// <summary>
    /// By stream id: the row with which the node's log files keep listing each stream that should run here but does not, so that it is not
    /// taken for deleted.
    /// </summary>
    private readonly Dictionary<uint, StreamRow> _rows = [];

    /// <summary>
    /// The ids of the streams that were added since the last log file, as not running although they should. The next file has to list their
    /// rows.
    /// </summary>
    private readonly HashSet<uint> _unwritten = [];

    /// <summary>The keys that the node has stopped listing since the last log file, which the next file reports as stopped.</summary>
    private readonly HashSet<StreamKey> _stopped = [];

    /// <summary>The keys of the streams that should run here but do not, whose backups must not be deleted as unused.</summary>
    public IEnumerable<StreamKey> Keys => _rows.Values.Select(row => row.Key);

    /// <summary>The streams that the next log file reports as stopped, because the node no longer lists them.</summary>
    public IEnumerable<StreamKey> Stopped => _stopped;

    /// <summary>Keeps listing a stream that does not run now, with a row that promises nothing: no term, and no whole backup.</summary>
    /// <param name="row">The last row that this node has written for the stream.</param>
    public void Add(StreamRow row)
    {
        // Other members may replace its whole backup, and nobody here would notice.
        _rows[row.Key.Id] = row with { Chain = new(row.Chain.End, row.Chain.End, null, 0), Term = 0, IsCopying = false };
        _unwritten.Add(row.Key.Id);
    }

    /// <summary>Begins to list a stream with this row, unless it is listed already.</summary>
    public void AddIfUnlisted(StreamRow row)
    {
        if (!_rows.ContainsKey(row.Key.Id))
        {
            Add(row);
        }
    }

    /// <summary>
    /// Stops listing the streams that run and have rows of their own again, and those that this node is no longer meant to run.
    /// </summary>
    /// <param name="running">The streams that have something to back up.</param>
    /// <param name="isStarting">
    /// True shortly after the node's start, when the application may still start streams that the node does not know.
    /// </param>
    public void Prune(List<StreamBackups> running, bool isStarting)
    {
        foreach (StreamBackups stream in running.Where(stream => stream.HasChain))
        {
            // The stream may run again under another key, and then the former key has stopped.
            if (_rows.Remove(stream.Key.Id, out StreamRow? row))
            {
                _stopped.Add(row.Key);
            }

            _stopped.Remove(stream.Key);
        }

        foreach (StreamRow row in _rows.Values.Where(row => !node.IsShuttingDown && !IsExpected(row, isStarting)).ToArray())
        {
            _rows.Remove(row.Key.Id);
            _stopped.Add(row.Key);
        }
    }

    /// <summary>
    /// Returns the rows that the next log file needs for the streams that should run here but do not: all of them if the file begins a
    /// series, and otherwise those not yet written.
    /// </summary>
    /// <param name="beginsSeries">True if the file is the first of a series.</param>
    public IEnumerable<StreamRow> NextRows(bool beginsSeries) => _rows.Values.Where(row => beginsSeries || _unwritten.Contains(row.Key.Id));

    /// <summary>Forgets the pending changes, once a log file has recorded them.</summary>
    public void OnWritten()
    {
        _unwritten.Clear();
        _stopped.Clear();
    }

    /// <summary>Forgets all dormant streams, when the node begins a new folder that has no backups of them.</summary>
    public void Clear() => _rows.Clear();

    /// <summary>
    /// True if this node is still meant to run the stream of a row. For a tenant, its catalog decides. Any other stream is expected while
    /// the node starts, or while it or its catalog is registered or declared.
    /// </summary>
    private bool IsExpected(StreamRow row, bool isStarting)
    {
        StreamId id = new(row.Key.Id);
        if (node.Environment.Catalogs.Named(row.Catalog?.Name) is { } catalog)
        {
            return catalog.MayHold(id);
        }

        return isStarting || node.TryGetStream(id, out _) || node.Environment.Absent.Names.Contains(row.Catalog?.Name ?? row.Name);
    }
}
