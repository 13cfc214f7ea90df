using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>
/// What this node sees of its cluster in the backup folder. It is the only coordination between the nodes: with a shared folder a node
/// sees what the others have saved, and with a folder of its own it sees nothing, and so saves everything.
/// </summary>
/// <param name="root">The backup folder.</param>
/// <param name="started">When this process has started.</param>
internal sealed class FolderView(string root, long started)
{
    /// <summary>
    /// By how many elections the term in a folder of this cluster may differ from this node's. Clusters that were restored from the same
    /// backup take their terms from the date, and so are further apart.
    /// </summary>
    private const int MaxTermsApart = 7;

    /// <summary>The latest rows of each node folder in the backup folder, of any cluster, by the folder's name.</summary>
    private readonly SortedDictionary<string, NodeRows> _nodes = new(StringComparer.Ordinal);

    /// <summary>The names of the node folders that are known to belong to this cluster.</summary>
    private readonly SortedSet<string> _ours = new(StringComparer.Ordinal);

    /// <summary>
    /// The paths of the hold files that the last <see cref="HasNewHold"/> has seen. Each running restore creates one, so a path that is not
    /// among these means that a restore has begun.
    /// </summary>
    private string[] _holds = [];

    /// <summary>
    /// The latest rows in the folders of this cluster's nodes, including former nodes. This node's own folder is not read again once it
    /// writes there, so it has the rows of the previous process.
    /// </summary>
    public NodeRows[] Cluster { get; private set; } = [];

    /// <summary>
    /// The latest rows in the node folders that are not known to be this cluster's, such as those of the cluster it was restored from.
    /// </summary>
    public NodeRows[] ForeignRows { get; private set; } = [];

    /// <summary>The names of those folders of <see cref="ForeignRows"/> that may hold data of any stream.</summary>
    public string[] ForeignWithData { get; private set; } = [];

    /// <summary>Lists the node folders again, and reads their new log files. It blocks.</summary>
    /// <param name="own">The folder that this process writes, which is not read; null if it has none yet.</param>
    /// <param name="retainedSince">The start of the retention period, in Unix milliseconds.</param>
    /// <returns>The path of a folder of this cluster that is gone although it was written within that period; otherwise null.</returns>
    public string? Refresh(string? own, long retainedSince)
    {
        string? lost = null;
        Dictionary<string, NodeId> found = FolderLayout.NodesIn(root).ToDictionary(StringComparer.Ordinal);
        foreach (string gone in _nodes.Keys.Except(found.Keys).ToArray())
        {
            if (_ours.Contains(gone) && _nodes[gone].Last?.Time >= retainedSince)
            {
                lost = Path.Combine(root, gone);
            }

            _nodes.Remove(gone);
        }

        foreach ((string name, NodeId node) in found)
        {
            _nodes.TryAdd(name, new NodeRows(Path.Combine(root, name), node));
            if (name != own)
            {
                _nodes[name].Refresh();
            }
        }

        return lost;
    }

    /// <summary>Whether a restore has begun to read the folder since the last call. It blocks.</summary>
    public bool HasNewHold()
    {
        string[] before = _holds;
        _holds = [.. FolderLayout.HoldsIn(root).Select(hold => hold.Path)];
        return _holds.Except(before).Any();
    }

    /// <summary>Whether the cluster has a later whole backup, for which the retention may have deleted this one. It blocks.</summary>
    public bool HasSuccessorOf(WholeFile whole) => Cluster.SelectMany(node => FolderLayout.WholesIn(Path.Combine(root, node.Name)))
        .Any(other => other.Key == whole.Key && (other.Index, other.Time).CompareTo((whole.Index, whole.Time)) > 0);

    /// <summary>
    /// The range of saved entries that each node folder, of any cluster, reports for a stream; null for a folder that does not list it.
    /// </summary>
    public IEnumerable<Chain?> ChainsOf(StreamKey key) => _nodes.Values.Select(node => node.Rows.GetValueOrDefault(key)?.Chain);

    /// <summary>
    /// Finds the newest folder that this node has written with its present disk, so that it continues there; null if there is none.
    /// </summary>
    public NodeRows? FindOwn(NodeId self, IReadOnlyCollection<StreamBackups> streams) => _nodes.Values
        .Where(node => node.Node == self && streams.Any(stream => stream.OwnRowIn(node) is not null))
        .MaxBy(node => node.Last!.Time);

    /// <summary>
    /// Finds the folders of this cluster. One is ours if it was written while this process or the one before it ran, and has a stream in
    /// about the same term as this node has it. The terms may differ, because a leader can die before anybody has read its first file. The
    /// identity of a stream would not do: two clusters that were restored from the same backup share it. It blocks.
    /// </summary>
    public void FindClusterFolders(string own, IReadOnlyCollection<StreamBackups> streams)
    {
        long since = Math.Min(started, _nodes.GetValueOrDefault(own)?.Last?.Started ?? started);
        _ours.Add(own);
        _ours.UnionWith([.. _nodes.Values.Where(IsNewPeer).Select(node => node.Name)]);
        _ours.UnionWith([.. _ours.SelectMany(name => _nodes.GetValueOrDefault(name)?.Last?.Peers ?? [])]);
        Cluster = [.. _nodes.Values.Where(node => _ours.Contains(node.Name))];
        ForeignRows = [.. _nodes.Values.Except(Cluster)];
        ForeignWithData = [.. ForeignRows.Where(node => node.MayHoldData()).Select(node => node.Name)];

        bool IsNewPeer(NodeRows node) => !_ours.Contains(node.Name) && node.Last?.Time > since
            && streams.Any(stream => node.Rows.GetValueOrDefault(stream.Key) is { } row && IsNear(row, stream.Term));

        static bool IsNear(StreamRow row, long term)
        {
            // The last row of a node that has stopped has only the term of its last entry.
            long theirs = Math.Max(row.Term, row.DurableTerm);
            return term > 0 && theirs > 0 && Math.Abs(term - theirs) <= MaxTermsApart;
        }
    }

    /// <summary>Forgets which folders belong to this cluster, when the node has started from an old disk and begins a new folder.</summary>
    public void ForgetClusterFolders() => _ours.Clear();
}
