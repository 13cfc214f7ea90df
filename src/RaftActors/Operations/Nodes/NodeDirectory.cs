using System.Globalization;
using RaftActors.Administration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// The nodes of a cluster and their addresses, the most trusted address first. Any address may have passed to another cluster, so
/// whoever uses one checks the node with <see cref="ClusterIdentities.IsForeign"/>. Immutable.
/// </summary>
internal sealed class NodeDirectory(IEnumerable<Member> members)
{
    public Member[] Entries { get; } = [.. members.DistinctBy(m => (m.Id, m.Address))];

    /// <summary>Each node once, with its most trusted address.</summary>
    public IEnumerable<Member> Nodes => Entries.DistinctBy(m => m.Id);

    /// <summary>What a node knows. Configured addresses come before those in the log, as they do for a stream's own peers.</summary>
    /// <param name="node">The node.</param>
    /// <param name="logged">The members according to the logs of its streams.</param>
    /// <param name="withFounders">Includes the members in the definitions of declared streams, which may have left long ago.</param>
    public static NodeDirectory Of(RaftStreams node, IEnumerable<Member> logged, bool withFounders = true) => new(
        node.Settings.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))
            .Concat(node.All.Where(s => withFounders && s.Definition.IsDeclared).SelectMany(s => s.Definition.Members))
            .Concat(logged));

    /// <summary>The members of the node's declared streams, and of one more, including those that are leaving or excluded.</summary>
    public static async Task<Member[]> ReadMembersAsync(RaftStreams node, RaftStream? also = null)
    {
        StreamStatus[] all =
            await Task.WhenAll(node.All.Where(s => s.Definition.IsDeclared || s == also).Select(s => s.ProbeAsync())).ConfigureAwait(false);
        IEnumerable<Member> members =
            all.SelectMany(s => s.Membership.Members.Concat(s.Membership.Outgoing).Concat(s.Membership.Recovery?.Excluded ?? []));
        return [.. members.DistinctBy(m => m.Id)];
    }

    /// <summary>Reads what <see cref="ToReply"/> has written.</summary>
    public static Dictionary<uint, string> ReadReply(AdminReply reply) =>
        reply.Lines.Select(line => line.Split(' ', 2)).ToDictionary(w => uint.Parse(w[0], CultureInfo.InvariantCulture), w => w[1]);

    /// <summary>A line <c>NODE ADDRESS</c> for each node.</summary>
    public AdminReply ToReply() => new(true, [.. Nodes.Select(m => $"{m.Id} {m.Address}")]);

    /// <summary>The entries that a node can dial.</summary>
    public IEnumerable<Member> PeersOf(NodeId self) => Entries.Where(m => m.Id != self && PeerAddress.IsValid(m.Address));
}
