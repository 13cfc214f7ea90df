using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Purge;

/// <summary>Serves the steps of a purge, each as a <see cref="LongRequest"/>. The tool drives them through one node. Thread-safe.</summary>
/// <remarks>
/// <c>purge nodes</c> is answered with a line <c>NODE ADDRESS</c> for each node that this one knows, and <c>purge at NODE RUN STEP
/// [STREAM]</c> with a <see cref="PurgeReport"/>, within a second. The request is repeated until that step has ended. It goes on to another
/// node with <c>here,IDENTITY,...</c> in place of <c>at</c>, which names the <see cref="ClusterIdentities"/> of the first.
/// </remarks>
internal sealed class PurgeRequests(RaftStreams node)
{
    public const string Verb = "purge";
    public const string Nodes = "nodes";

    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();

    // One step runs at a time. It is not among OpenRequests, because it cannot be cancelled and must not expire: the tool's second
    // pass resumes it, however long the other nodes have taken.
    private (string Name, NodePurge Purge, Task Running)? _latest;
    private bool _isReported;
    private string? _loggedRun;

    public static string Request(uint at, string run, NodePurge.Step step, string? stream) =>
        $"{Verb} at {at} {run} {step} {stream}".TrimEnd();

    public Task<AdminReply> RunAsync(string[] words, Address? sender)
    {
        if (words is not [var way, var id, var run, var name, .. var stream] || way.Split(',') is not ["at" or "here", .. var identities]
            || !MembershipWords.TryNode(id, out NodeId at) || !Enum.TryParse(name, out NodePurge.Step step) || !Enum.IsDefined(step))
        {
            return words is [Nodes] ? ListAsync() : AdminWords.Malformed;
        }

        if (way == "at" && step != NodePurge.Step.Preview && Interlocked.Exchange(ref _loggedRun, run) != run)
        {
            PurgeLogLines.Requested(Logging.GetLogger(node.ActorSystem, typeof(RaftStreams)), AdminWords.Identify(node, sender));
        }

        bool isHere = at == node.NodeId || node.All.Any(member => member.NodeId == at);
        return way == "at" && !isHere ? ForwardAsync(at, words[1..]) : RunHereAsync();

        async Task<AdminReply> RunHereAsync() =>
            way != "at" && !await IsOfThisClusterAsync(identities, sender).ConfigureAwait(false)
                ? AdminWords.Refusal("its address is that of a node of another cluster")
            : isHere ? await PollAsync(run, step, string.Join(' ', stream)).ConfigureAwait(false)
            : AdminWords.Refusal($"its address is that of node {node.NodeId}");
    }

    /// <summary>
    /// Checks the node that has forwarded a step. Every stream is a target of a purge. If the identities do not tell, the sender must be
    /// in this node's directory. A sender without identities has yet to join, and belongs to the cluster that its settings name.
    /// </summary>
    private async Task<bool> IsOfThisClusterAsync(string[] theirs, Address? sender)
    {
        bool? isForeign = ClusterIdentities.IsForeign(ClusterIdentities.Of(node), theirs, isTarget: _ => true);
        return theirs is [] || isForeign is false
            || (isForeign is null && (await FindNodesAsync().ConfigureAwait(false)).Nodes.Any(known => IsSender(known.Address)));

        bool IsSender(string address) => sender is not null && PeerAddress.IsValid(address)
            && Endpoint.Of(PeerAddress.Resolve(address, sender)) == Endpoint.Of(sender);
    }

    private async Task<AdminReply> ListAsync() => (await FindNodesAsync().ConfigureAwait(false)).ToReply();

    private async Task<NodeDirectory> FindNodesAsync() =>
        NodeDirectory.Of(node, await NodeDirectory.ReadMembersAsync(node).ConfigureAwait(false), withFounders: false);

    private async Task<AdminReply> ForwardAsync(NodeId to, string[] words)
    {
        string request = $"{Verb} {string.Join(',', ["here", .. ClusterIdentities.Of(node)])} {string.Join(' ', words)}";
        try
        {
            return (await FindNodesAsync().ConfigureAwait(false)).Nodes.FirstOrDefault(known => known.Id == to) is { } peer
                ? await new AdminChannel(node.ActorSystem)
                    .SendAsync(peer.Address, node.ActorSystem.Name, request, NodeTimeout, CancellationToken.None).ConfigureAwait(false)
                : AdminWords.Refusal($"node {node.NodeId} does not know it any more");
        }
        catch (NodeUnreachableException e)
        {
            return AdminWords.Refusal(e.FullMessage());
        }
    }

    private async Task<AdminReply> PollAsync(string run, NodePurge.Step step, string stream)
    {
        string name = $"{run} {step}";
        (string Name, NodePurge Purge, Task Running) latest;
        lock (_gate)
        {
            // A running step of another operator, or of a tool that was killed, has to end first.
            if (_latest is not { } previous || (previous.Running.IsCompleted && (previous.Name != name || _isReported)))
            {
                NodePurge purge = _latest?.Name == name ? _latest.Value.Purge : new(node, step, stream);
                (_latest, _isReported) = ((name, purge, purge.RunAsync()), false);
            }

            latest = _latest.Value;
        }

        await latest.Running.WaitAsync(LongRequest.MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasEnded = latest.Name == name && latest.Running.IsCompleted;
        if (hasEnded)
        {
            Volatile.Write(ref _isReported, true);
            await latest.Running.ConfigureAwait(false);
        }

        return new AdminReply(true, [OperatorJson.Write(latest.Purge.Report(isRunning: !hasEnded))]);
    }
}
