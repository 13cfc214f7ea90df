using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Hosting.Dashboard;

/// <summary>
/// The status of the nodes that share a stream with this one. Each is asked at its own pace, so one that is gone holds up no other. For one
/// caller at a time.
/// </summary>
internal sealed class OtherMembers(ActorSystem system)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan UsualAnswerTime = TimeSpan.FromMilliseconds(250);

    private readonly RaftAdmin _admin = new(system);
    private Dictionary<string, Node> _nodes = [];

    /// <summary>Asks the nodes of these streams' members again, and forgets all other nodes.</summary>
    /// <returns>The latest that each has said.</returns>
    public async Task<IEnumerable<DashboardNode>> RefreshAsync(IEnumerable<StreamStatus> streams, CancellationToken cancellationToken)
    {
        HashSet<(NodeId Id, string Address)> peers =
            [.. streams.SelectMany(s => s.Membership.Peers(s.Node).Select(peer => (peer, s.Membership.Find(peer)!.Address)))];
        _nodes = peers.Select(p => p.Address).Distinct().ToDictionary(a => a, a => _nodes.GetValueOrDefault(a) ?? new Node());
        foreach ((string address, Node node) in _nodes)
        {
            node.Asking = node.Asking.IsCompleted ? AskAsync(address, node, cancellationToken) : node.Asking;
        }

        await Task.WhenAny(Task.WhenAll(_nodes.Values.Select(n => n.Asking)), Task.Delay(UsualAnswerTime, cancellationToken))
            .ConfigureAwait(false);
        return peers.Select(p => (_nodes[p.Address].Latest ?? Unheard(p.Address)) with { Id = p.Id.Value });
    }

    public void Forget() => _nodes = [];

    private static DashboardNode Unheard(string address) => new(null, new NodeAnswer(address, [], "has not answered yet"));

    private async Task AskAsync(string address, Node node, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> lines =
                await _admin.Channel.ProbeAsync(address, system.Name, Timeout, cancellationToken).ConfigureAwait(false);
            node.Latest = new DashboardNode(null, new NodeAnswer(address, MemberReport.ReadAll(lines)));
        }
        catch (NodeUnreachableException e)
        {
            // The node's card says enough about one that is down.
            node.Latest = new DashboardNode(null, NodeAnswer.Of(address, e)) { Notice = e.Silence.IsRunning() ? e.Message : null };
        }
    }

    private sealed class Node
    {
        public Task Asking { get; set; } = Task.CompletedTask;

        public DashboardNode? Latest
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }
    }
}
