using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// The streams that this node has backed up and should run, but does not: they have not started yet, or cannot. Its files keep listing
/// them, so that neither the retention nor a restore takes them for deleted. Only for the loop of the writer.
/// </summary>
internal sealed class DormantStreams(RaftStreams node)
{
    private readonly Dictionary<uint, StreamRow> _rows = [];
    private readonly HashSet<uint> _unwritten = [];
    private readonly HashSet<StreamKey> _stopped = [];

    public IEnumerable<StreamKey> Keys => _rows.Values.Select(row => row.Key);

    /// <inheritdoc cref="LogHeader.Stopped"/>
    public IEnumerable<StreamKey> Stopped => _stopped;

    /// <param name="row">The last that this node has written for a stream which does not run now.</param>
    public void Add(StreamRow row)
    {
        // Other members may replace its whole backup, and nobody here would notice.
        _rows[row.Key.Id] = row with { Chain = new(row.Chain.End, row.Chain.End, null, 0), Term = 0, IsCopying = false };
        _unwritten.Add(row.Key.Id);
    }

    /// <summary>Drops the streams that have rows of their own again, and those that this node is no longer meant to run.</summary>
    /// <param name="running">The streams that have something to back up.</param>
    /// <param name="isStarting">The application may still start streams that the node knows nothing of.</param>
    public void Review(List<StreamBackups> running, bool isStarting)
    {
        foreach (StreamBackups stream in running.Where(stream => stream.HasChain))
        {
            _stopped.UnionWith(_rows.Remove(stream.Key.Id, out StreamRow? row) ? [row.Key] : []);
            _stopped.Remove(stream.Key);
        }

        foreach (StreamRow row in _rows.Values.Where(row => !node.IsShuttingDown && !IsExpected(row, isStarting)).ToArray())
        {
            _rows.Remove(row.Key.Id);
            _stopped.Add(row.Key);
        }
    }

    /// <param name="beginsSeries">The next file needs all rows.</param>
    public IEnumerable<StreamRow> NextRows(bool beginsSeries) => _rows.Values.Where(row => beginsSeries || _unwritten.Contains(row.Key.Id));

    public void OnWritten()
    {
        _unwritten.Clear();
        _stopped.Clear();
    }

    public void Clear() => _rows.Clear();

    private bool IsExpected(StreamRow row, bool isStarting) => node.Environment.Catalogs.Named(row.Catalog?.Name) is { } catalog
        ? catalog.MayHold(new StreamId(row.Key.Id))
        : isStarting || node.TryGetStream(new StreamId(row.Key.Id), out _)
            || node.Environment.Absent.Names.Contains(row.Catalog?.Name ?? row.Name);
}
