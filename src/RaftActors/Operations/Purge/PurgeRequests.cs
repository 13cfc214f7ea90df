using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Requests;

namespace RaftActors.Internal.Operations.Purge;

/// <summary>An operator's requests about a purge. The tool leads it, through any one node. Thread-safe.</summary>
/// <remarks>
/// <c>purge nodes</c> is answered with a line <c>NODE ADDRESS</c> for each node that this one knows, and <c>purge at NODE RUN STEP
/// [STREAM]</c> with a <see cref="PurgeReport"/>, within a second. The request is repeated until that step has ended. It goes on to another
/// node with <c>here,IDENTITY,...</c> in place of <c>at</c>, which names the <see cref="ClusterIdentities"/> of the first.
/// </remarks>
internal sealed class PurgeRequests(RaftStreams node)
{
    public const string Verb = "purge";
    public const string Nodes = "nodes";

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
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
            return words is [Nodes] ? ListAsync() : AdminVerbs.Malformed;
        }

        if (way == "at" && step != NodePurge.Step.Preview && Interlocked.Exchange(ref _loggedRun, run) != run)
        {
            PurgeLogLines.Requested(Logging.GetLogger(node.ActorSystem, typeof(RaftStreams)), AdminVerbs.Identify(node, sender));
        }

        bool isHere = at == node.NodeId || node.All.Any(member => member.NodeId == at);
        return way == "at" && !isHere ? ForwardAsync(at, words[1..]) : RunHereAsync();

        async Task<AdminReply> RunHereAsync() =>
            way != "at" && !await IsOfThisClusterAsync(identities, sender).ConfigureAwait(false)
                ? new AdminReply(false, ["its address is that of a node of another cluster"])
            : isHere ? await PollAsync(run, step, string.Join(' ', stream)).ConfigureAwait(false)
            : new AdminReply(false, [$"its address is that of node {node.NodeId}"]);
    }

    /// <summary>
    /// A purge covers all streams and cannot be undone, so it takes evidence: the forwarding node has no other history of any stream, and
    /// it either shares a stream with this one or is among the nodes that this one knows. A node that has yet to join has no
    /// history, and belongs to the cluster that its settings name.
    /// </summary>
    private async Task<bool> IsOfThisClusterAsync(string[] theirs, Address? sender)
    {
        string[] own = ClusterIdentities.Of(node);
        return theirs.Length == 0 || (!ClusterIdentities.Differ(own, theirs)
            && (own.Intersect(theirs).Any() || (await FindNodesAsync().ConfigureAwait(false)).Values.Any(IsSender)));

        bool IsSender(string address) => sender is not null && PeerAddress.IsValid(address)
            && Endpoint.Of(PeerAddress.Resolve(address, sender)) == Endpoint.Of(sender);
    }

    private async Task<AdminReply> ListAsync() =>
        new(true, [.. (await FindNodesAsync().ConfigureAwait(false)).Select(found => $"{found.Key} {found.Value}")]);

    /// <summary>An address in the log counts only if none is configured: it may have passed to a node of another cluster.</summary>
    private async Task<Dictionary<NodeId, string>> FindNodesAsync() => node.Settings.Nodes.Select(n => (Id: n.Key, Address: n.Value))
        .Concat((await AdminVerbs.MembersAsync(node).ConfigureAwait(false)).Select(m => (m.Id, m.Address)))
        .DistinctBy(n => n.Id).ToDictionary();

    private async Task<AdminReply> ForwardAsync(NodeId to, string[] words)
    {
        string request = $"{Verb} {string.Join(',', ["here", .. ClusterIdentities.Of(node)])} {string.Join(' ', words)}";
        try
        {
            return (await FindNodesAsync().ConfigureAwait(false)).TryGetValue(to, out string? address)
                ? await new AdminChannel(node.ActorSystem)
                    .SendAsync(address, node.ActorSystem.Name, request, NodeTimeout, CancellationToken.None).ConfigureAwait(false)
                : new AdminReply(false, [$"node {node.NodeId} does not know it any more"]);
        }
        catch (NodeUnreachableException e)
        {
            return new AdminReply(false, [e.FullMessage()]);
        }
    }

    private async Task<AdminReply> PollAsync(string run, NodePurge.Step step, string stream)
    {
        string name = $"{run} {step}";
        (string Name, NodePurge Purge, Task Running) latest;
        lock (_gate)
        {
            // That of another operator, or of a tool that was killed, ends first.
            if (_latest is not { } previous || (previous.Running.IsCompleted && (previous.Name != name || _isReported)))
            {
                NodePurge purge = _latest?.Name == name ? _latest.Value.Purge : new(node, step, stream);
                (_latest, _isReported) = ((name, purge, purge.RunAsync()), false);
            }

            latest = _latest.Value;
        }

        await latest.Running.WaitAsync(MaxWait)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasEnded = latest.Name == name && latest.Running.IsCompleted;
        if (hasEnded)
        {
            Volatile.Write(ref _isReported, true);
            await latest.Running.ConfigureAwait(false);
        }

        return new AdminReply(true, [OperatorJson.Write(latest.Purge.Report(isRunning: !hasEnded))]);
    }
}
