using System.Text.RegularExpressions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Hosting.Dashboard;

/// <summary>One look at the cluster: a row for each stream, the nodes, and what needs attention. Immutable.</summary>
internal sealed partial class ClusterView
{
    private const int MaxProblems = 8;
    private const int Examples = 3;

    /// <param name="nodes">What each has said.</param>
    /// <param name="options">What the commands of the diagnosis need to reach them.</param>
    public ClusterView(IReadOnlyList<DashboardNode> nodes, string options = "")
    {
        ClusterFacts facts = new([.. nodes.Select(n => n.Answer)]);
        Diagnosis = ClusterDiagnosis.From(facts, options, DateTimeOffset.UtcNow);
        HashSet<uint> separate = [.. SeparateNodes(facts)];
        BackupAgeSeconds = ClusterFacts.BackupAgeOf(nodes.SelectMany(n => n.Reports));
        Dictionary<uint, DashboardNode> byId = nodes.Where(n => n.Id is not null).DistinctBy(n => n.Id).ToDictionary(n => n.Id!.Value);
        HashSet<MemberReport> here = new(nodes.Where(n => n.IsHere).SelectMany(n => n.Reports), ReferenceEqualityComparer.Instance);
        Streams =
        [
            .. nodes.OrderBy(n => !n.IsHere).SelectMany(n => n.Reports).GroupBy(r => r.StreamId)
                .SelectMany(reports => RowsOf([.. reports.DistinctBy(r => (r.NodeId, r.Identity))], here, WhyMissing))
                .OrderBy(s => Digits().Replace(s.Name, number => number.Value.PadLeft(20, '0')), StringComparer.OrdinalIgnoreCase),
        ];
        ILookup<uint, (DashboardStream, DashboardMember)> members =
            Streams.SelectMany(s => s.Members.Select(m => (s, m))).ToLookup(pair => pair.m.Node, pair => (pair.s, pair.m));
        Nodes =
        [
            .. byId.Keys.Union(members.Select(m => m.Key)).Order()
                .Select(id => Summarize(id, byId.GetValueOrDefault(id), separate.Contains(id), [.. members[id]])),
        ];
        Troubles = [.. nodes.Select(n => n.Notice).OfType<string>()];
        ProblemSummary[] problems =
        [
            .. Streams.SelectMany(s => s.Problems.Select(p => (Stream: s, Problem: p))).GroupBy(pair => pair.Problem.Key)
                .Select(same => new ProblemSummary(
                    same.Key,
                    same.First().Problem.Trouble,
                    same.First().Problem.Node,
                    same.First().Problem.Reason,
                    same.Count(),
                    [.. same.Take(Examples).Select(pair => pair.Stream.Name)]))
                .OrderBy(p => p.Node is not null).ThenByDescending(p => p.Streams).ThenBy(p => p.Key, StringComparer.Ordinal),
        ];
        (Problems, MoreProblems) = ([.. problems.Take(MaxProblems)], Math.Max(0, problems.Length - MaxProblems));

        string? WhyMissing(uint node) => byId.GetValueOrDefault(node)?.Answers switch
        {
            true => "NotRunning",
            false => DashboardStream.Unreachable,
            null => null,
        };
    }

    /// <summary>Null if nothing is wrong.</summary>
    public Diagnosis? Diagnosis { get; }

    /// <inheritdoc cref="ClusterFacts.BackupAgeOf"/>
    public long? BackupAgeSeconds { get; }

    /// <summary>By name, with numbers in their order.</summary>
    public IReadOnlyList<DashboardStream> Streams { get; }

    public IReadOnlyList<NodeSummary> Nodes { get; }

    public IReadOnlyList<string> Troubles { get; }

    /// <summary>Those of whole streams first, then the most widespread.</summary>
    public IReadOnlyList<ProblemSummary> Problems { get; }

    public int MoreProblems { get; }

    /// <summary>One row, and further ones for nodes that run the stream but are not its members, or have another history of it.</summary>
    private static IEnumerable<DashboardStream> RowsOf(MemberReport[] reports, HashSet<MemberReport> here, Func<uint, string?> whyMissing)
    {
        MemberReport[] left = reports;
        while (left.Length > 0)
        {
            MemberReport own = left.MaxBy(r => (here.Contains(r), r.Term, r.IsLeader))!;
            DashboardStream row = new(own, reports, whyMissing) { IsStray = left.Length < reports.Length };
            yield return row;
            left = Array.FindAll(
                left, r => !ReferenceEquals(r, own) && !(own.SharesHistoryWith(r) && row.Members.Any(m => m.Node == r.NodeId)));
        }
    }

    /// <summary>The nodes outside the history that the backups show to be current, or else outside the only one that serves.</summary>
    private static IEnumerable<uint> SeparateNodes(ClusterFacts facts)
    {
        MemberReport[]? kept = facts.CurrentHistory
            ?? (Array.FindAll(facts.Histories, side => side.Any(m => m.IsReady)) is [var serving] ? serving : null);
        return facts.Histories.Where(side => side != kept).SelectMany(side => side).Select(m => m.NodeId);
    }

    private static NodeState StateOf(DashboardNode? node, bool isSeparate, DashboardMember[] members) => node switch
    {
        _ when isSeparate => NodeState.SeparateHistory,
        { Answer.Silence: { } silence } => silence.IsRunning() ? NodeState.RunsWithoutAnswering : NodeState.Down,
        { Answers: true } => node.Reports.FirstOrDefault(r => !r.IsTenant && MemberFaults.OfDisk(r) is not null) switch
        {
            null => NodeState.Up,
            { LostJournal: true, LastIndex: 0 } => NodeState.LostData,
            _ => NodeState.UnusableData,
        },

        // A node that is not asked itself is judged by the leaders.
        _ when members.Any(m => m.IsWorking == true) => NodeState.Up,
        _ => members.Any(m => m.Trouble == DashboardStream.Unreachable) ? NodeState.Down : NodeState.Unknown,
    };

    private static NodeSummary Summarize(
        uint id, DashboardNode? node, bool isSeparate, (DashboardStream Stream, DashboardMember Member)[] members)
    {
        NodeState state = StateOf(node, isSeparate, [.. members.Select(m => m.Member)]);
        return new NodeSummary(
            id,
            node?.Answer.Address,
            node?.IsHere == true,
            state is NodeState.Unknown or NodeState.RunsWithoutAnswering ? null : state == NodeState.Up,
            state.ToString(),
            members.Length,
            state == NodeState.Down ? 0 : members.Count(m => m.Stream.Leader == id),
            members.Count(m => m.Member.Trouble is not null));
    }

    [GeneratedRegex("[0-9]+", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex Digits();

    internal sealed record NodeSummary(uint Id, string? Address, bool Here, bool? Up, string State, int Streams, int Leads, int Troubled);

    internal sealed record ProblemSummary(string Key, string Trouble, uint? Node, string? Reason, int Streams, string[] Examples);
}
