using Akka.Actor;

namespace RaftActors.Hosting.Dashboard;

/// <summary>
/// The status of the other members of this node's streams, because only a leader knows how far its peers are. Each node is asked at
/// its own pace, so one that is gone holds up no other. For one caller at a time.
/// </summary>
internal sealed class OtherMembers(ActorSystem system)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan UsualAnswerTime = TimeSpan.FromMilliseconds(250);

    private readonly RaftAdmin _admin = new(system);
    private readonly Dictionary<string, Node> _nodes = [];

    /// <summary>Asks the nodes of these streams' members again, and forgets all other nodes.</summary>
    public async Task RefreshAsync(IEnumerable<StreamStatus> streams, CancellationToken cancellationToken)
    {
        HashSet<string> addresses =
            [.. streams.SelectMany(s => s.Membership.Peers(s.Node).Select(peer => s.Membership.Find(peer)!.Address))];
        foreach (string gone in _nodes.Keys.Except(addresses).ToArray())
        {
            _nodes.Remove(gone);
        }

        foreach (string address in addresses)
        {
            Node node = _nodes[address] = _nodes.GetValueOrDefault(address) ?? new Node();
            node.Asking = node.Asking.IsCompleted ? AskAsync(address, node, cancellationToken) : node.Asking;
        }

        await Task.WhenAny(Task.WhenAll(_nodes.Values.Select(n => n.Asking)), Task.Delay(UsualAnswerTime, cancellationToken))
            .ConfigureAwait(false);
    }

    public DashboardStream Describe(StreamStatus own)
    {
        Dictionary<uint, Answer> answers = [];
        foreach (NodeId peer in own.Membership.Peers(own.Node))
        {
            if (_nodes.GetValueOrDefault(own.Membership.Find(peer)!.Address)?.Latest is { } answer)
            {
                answers[peer.Value] = answer;
            }
        }

        return new DashboardStream(
            MemberReport.Of(own),
            answers.SelectMany(a => a.Value.Reports[own.Stream.Value].Where(r => r.NodeId == a.Key)),
            node => answers.GetValueOrDefault(node)?.WhyMissing);
    }

    private async Task AskAsync(string address, Node node, CancellationToken cancellationToken)
    {
        try
        {
            IReadOnlyList<string> lines =
                await MemberReport.FetchAsync(_admin, address, system.Name, Timeout, cancellationToken).ConfigureAwait(false);
            node.Latest = new Answer(lines.Select(MemberReport.TryRead).OfType<MemberReport>().ToLookup(r => r.StreamId), "NotRunning");
        }
        catch (NodeUnreachableException)
        {
            node.Latest = new Answer(Array.Empty<MemberReport>().ToLookup(r => r.StreamId), "Unreachable");
        }
    }

    private sealed record Answer(ILookup<uint, MemberReport> Reports, string WhyMissing);

    private sealed class Node
    {
        public Task Asking { get; set; } = Task.CompletedTask;

        public Answer? Latest
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }
    }
}
