namespace RaftActors.Tests.Support;

/// <summary>The stream of a <see cref="VirtualCluster"/> and further ones with the same members, all with a leader.</summary>
internal sealed class VirtualStreams
{
    private readonly VirtualCluster _cluster;
    private readonly Dictionary<NodeId, RaftStream[]> _members;

    public VirtualStreams(VirtualCluster cluster, int count)
    {
        _cluster = cluster;
        cluster.Leader();
        _members = cluster.Nodes.ToDictionary(
            n => n.Id,
            n => (RaftStream[])[n.Stream, .. Enumerable.Range(1, count - 1).Select(i => n.AddStream(new StreamId(100 + (uint)i)))]);
        foreach (VirtualNode node in cluster.Nodes)
        {
            cluster.Until(() => Statuses(node), all => all.All(s => s.IsReady));
        }
    }

    public RaftStream[] this[VirtualNode node] => _members[node.Id];

    public StreamStatus[] Statuses(VirtualNode at) => _cluster.WaitAll(this[at].Select(s => s.GetStatusAsync()));

    public Term[] Terms(VirtualNode at) => [.. Statuses(at).Select(s => s.Term)];

    /// <summary>Runs until every stream has another leader than that node, and returns how long it took.</summary>
    public TimeSpan UntilReplaced(VirtualNode leader, VirtualNode at)
    {
        TimeSpan began = _cluster.Local.Now;
        _cluster.Until(() => Statuses(at), all => all.All(s => !s.Leader.IsNone && s.Leader != leader.Id));
        return _cluster.Local.Now - began;
    }
}
