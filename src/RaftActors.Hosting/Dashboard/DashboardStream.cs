using RaftActors.Internal.Diagnostics;

namespace RaftActors.Hosting.Dashboard;

/// <summary>What the page shows of one stream: the report of one node, and what is known about each member.</summary>
internal sealed class DashboardStream
{
    public const string Unreachable = "Unreachable";

    private readonly MemberReport[] _reports;
    private readonly MemberReport[] _sameHistory;
    private readonly MemberReport? _leader;

    /// <param name="own">The report of the node that is shown.</param>
    /// <param name="reports">All reports about this stream, with or without <paramref name="own"/>.</param>
    /// <param name="whyMissing">Why a node has given no report; null if it was not asked.</param>
    public DashboardStream(MemberReport own, IEnumerable<MemberReport> reports, Func<uint, string?> whyMissing)
    {
        Own = own;
        _reports = [own, .. reports];
        _sameHistory = Array.FindAll(_reports, own.SharesHistoryWith);

        // A leader that is cut off does not know yet that it has been replaced.
        long term = _sameHistory.Max(r => r.Term);
        _leader = Array.Find(_sameHistory, r => r.IsLeader && r.Term == term);
        Membership = (_leader ?? own).Membership;
        Members = [.. Membership.All.Select(node => Describe(node, whyMissing(node)))];
        bool isKnown = Members.Count > 0 && Members.All(m => m.IsWorking is not null || Membership.KindOf(m.Node) == MemberKind.Learner);
        HashSet<uint> working = [.. Members.Where(m => m.IsWorking == true).Select(m => m.Node)];
        ToleratedFailures = isKnown ? Membership.ToleratedFailures(working) : null;
        Leader = (_leader ?? _sameHistory.Where(r => r.Term == term).MaxBy(r => r.Leader))!.Leader;
        Problems = [.. FindProblems()];
        Condition = Problems.Count == 0 ? Condition.Healthy : Problems[0].Node is null ? Condition.Unavailable : Condition.Degraded;
    }

    /// <summary>The stream has another row, in which this report has no place.</summary>
    public bool IsStray { get; init; }

    /// <summary>Stays the same from one look to the next.</summary>
    public string Key => IsStray ? $"{Own.StreamId}-{Own.NodeId}" : $"{Own.StreamId}";

    public string Name => IsStray ? $"{Own.Name} on node {Own.NodeId}" : Own.Name;

    /// <summary>0 if none is known.</summary>
    public uint Leader { get; }

    /// <summary>That of the member that lags the most.</summary>
    public long? Lag => Members.Max(m => m.Lag);

    /// <summary>One of the whole stream comes first.</summary>
    public IReadOnlyList<StreamProblem> Problems { get; }

    public Condition Condition { get; }

    public MemberReport Own { get; }

    public MembersReport Membership { get; }

    public IReadOnlyList<DashboardMember> Members { get; }

    /// <summary>Negative if the stream has no quorum; null if too little is known about its members.</summary>
    public int? ToleratedFailures { get; }

    // Members in these states do not serve clients, but they vote and store entries.
    private static bool Votes(MemberReport report) => report.IsReady
        || report.KnownHealth is StreamHealth.Healthy or StreamHealth.NoLeader or StreamHealth.NeedsUpgrade or StreamHealth.Diverged
            or StreamHealth.Stalled;

    private IEnumerable<StreamProblem> FindProblems()
    {
        bool isDown = (ToleratedFailures is not null || Leader == 0) && !_sameHistory.Any(r => r.IsReady);
        bool lacksQuorum = ToleratedFailures < 0 && (Leader == 0 || Members.Any(m => m.Report is null));
        if (isDown || lacksQuorum)
        {
            yield return new StreamProblem(lacksQuorum ? "NoQuorum" : Leader == 0 ? "NoLeader" : "NoMemberReady", null, Own.HealthReason);
        }

        // That the members of a stream without a leader know of none is no news.
        foreach (DashboardMember member in Members.Where(m => m.Trouble is not null && !(isDown && m.Trouble == "NoLeader")))
        {
            yield return new StreamProblem(member.Trouble!, member.Node, member.Report?.HealthReason);
        }

        if (Members.All(m => m.Node != Own.NodeId))
        {
            yield return new StreamProblem("NotAMember", Own.NodeId, Own.HealthReason);
        }
    }

    private DashboardMember Describe(uint node, string? whyMissing)
    {
        MemberReport? report = Array.Find(_reports, r => r.NodeId == node);
        PeerReport? seen = _leader?.Peers.Cast<PeerReport?>().FirstOrDefault(p => p?.NodeId == node);
        if (report is not null && !Own.SharesHistoryWith(report))
        {
            return new DashboardMember(node, false, "AnotherHistory", null);
        }

        string? health = report?.KnownHealth?.ToString() ?? report?.Health;
        string? fault = (seen, report) switch
        {
            ({ State: "AnotherIncarnation" }, _) => "LostJournal",
            ({ Reachable: false }, _) => Unreachable,
            (_, null) when whyMissing is not null => whyMissing,
            ({ State: "InstallingSnapshot" }, _) => "InstallingSnapshot",
            (_, not null) when !Votes(report) => health,
            _ => null,
        };

        // A leader counts from 0 for a peer that has not answered it yet.
        long? has = seen?.Match > 0 ? seen?.Match : report?.LastIndex;
        long last = (_leader ?? _sameHistory.MaxBy(r => r.LastIndex))!.LastIndex;
        return new DashboardMember(
            node,
            fault is not null ? false : report is not null || seen is not null ? true : null,
            fault ?? (health != nameof(StreamHealth.Healthy) ? health : report!.IsReady ? null : "NotReady"),
            has is { } index ? EntryCounter.Between(index, last) : null)
        {
            Report = report,
        };
    }
}
