using RaftActors.Internal.Diagnostics;

namespace RaftActors.Node.Watching;

/// <summary>Finds what has changed between two looks at a cluster, for those who cannot hear its events.</summary>
internal sealed class ClusterChanges
{
    private readonly Dictionary<uint, (long Term, uint Leader, string Members)> _streams = [];
    private readonly Dictionary<string, bool> _silent = [];

    /// <summary>What is different from the last look, and where, in words.</summary>
    public IEnumerable<(string Where, string What)> Look(IReadOnlyList<NodeAnswer> answers)
    {
        foreach (NodeAnswer node in answers)
        {
            if (node.IsSilent != _silent.GetValueOrDefault(node.Address))
            {
                _silent[node.Address] = node.IsSilent;
                yield return (node.Address, node.IsSilent ? "Does not answer" : "Answers again");
            }
        }

        foreach (MemberReport leader in answers.SelectMany(a => a.Reports).Where(r => r.IsLeader))
        {
            string members = leader.Members;
            bool isKnown = _streams.TryGetValue(leader.StreamId, out (long Term, uint Leader, string Members) before);
            if (isKnown && leader.Term < before.Term)
            {
                // It does not know yet that another was elected.
                continue;
            }

            _streams[leader.StreamId] = (leader.Term, leader.NodeId, members);
            if (isKnown && leader.Term > before.Term)
            {
                yield return (leader.Name, $"Node {leader.NodeId} leads in term {leader.Term}");
            }

            if (isKnown && members != before.Members)
            {
                yield return (leader.Name, $"Members are {members}");
            }
        }
    }
}
