using RaftActors.Features.Versions;

namespace RaftActors.Features.Deployments;

/// <summary>What the answers to one poll say: whether there is a deployment to finalize, and what is in its way.</summary>
internal sealed class DeploymentVerdict
{
    private const int MaxNamed = 8;

    private readonly List<string> _blockers = [];
    private readonly List<MemberSurvey> _counted = [];
    private readonly SortedDictionary<NodeId, string> _silent = [];
    private readonly SortedSet<NodeId> _blocking = [];
    private readonly NodeReport[] _nodes;
    private bool _lacksOptional;
    private bool _isUncertain;

    public DeploymentVerdict(IEnumerable<NodeReport> reports)
    {
        _nodes = [.. reports.OrderBy(node => node.Id)];
        foreach (IGrouping<StreamId, MemberSurvey> stream in _nodes.SelectMany(node => node.Members).GroupBy(member => member.Stream))
        {
            Judge([.. stream]);
        }

        _blockers.AddRange(_nodes.Where(node => node.Trouble.Length > 0).Select(node => $"node {node.Id} {node.Trouble}"));
        _blocking.UnionWith(_nodes.Where(node => node.Trouble.Length + node.Doubt.Length > 0).Select(node => node.Id).Concat(_silent.Keys));
        _blockers.InsertRange(0, _silent.Select(silent => $"node {silent.Key} does not answer for stream {silent.Value} "
            + (_nodes.Any(node => node.Id == silent.Key)
                ? "(it is running, but has not started that stream)"
                : "(it is down or starting, or lacks a stream that its peers declare)")));
        if (_nodes.DistinctBy(node => node.Format).Count() > 1)
        {
            _blocking.UnionWith(_nodes.Where(node => node.Format < _nodes.Max(other => other.Format)).Select(node => node.Id));
            BlockForGood("the nodes run releases of RaftActors with different formats");
        }

        if (_counted.Count == 0 && _silent.Count == 0)
        {
            BlockForGood("this node applies the log of no stream, so ask another");
        }

        Gap = _counted.Select(member => member.Gap).DefaultIfEmpty().Max();
        Migrations = new PendingMigrations(_nodes.SelectMany(node => node.Migrations));
        MayMigrate = !IsBlocked;
        _blockers.AddRange(Migrations.Blockers);
        _blocking.UnionWith(
            _nodes.Where(node => node.Migrations.Intersect(Migrations.Participants).Any(m => m.Error.Length > 0)).Select(node => node.Id));
        foreach (string label in MayMigrate ? Migrations.WithoutLeader : [])
        {
            NodeId[] due = [.. _nodes.Where(node => node.Migrations.Any(m => m.Label == label)).Select(node => node.Id)];
            _blocking.UnionWith(due);
            _blockers.Add($"stream {label} has a migration on {Nodes(due)}, but its leader is changing or lacks OnVersionRaised");
        }
    }

    /// <summary>The largest gap of any member.</summary>
    public BuildGap Gap { get; }

    /// <summary>No further answer can be expected.</summary>
    public bool IsComplete => _silent.Count == 0 && !_lacksOptional;

    /// <summary>Something other than a hold is in the way.</summary>
    public bool IsBlocked => _blockers.Count > 0;

    /// <summary>The nodes that keep a new build from being finalized, other than by an operator's hold.</summary>
    public IReadOnlyList<NodeId> BlockingNodes => Gap == BuildGap.Ahead ? [.. _blocking] : [];

    /// <summary>Nothing is in the way but a hold and the <see cref="Migrations"/>.</summary>
    public bool MayMigrate { get; }

    public PendingMigrations Migrations { get; }

    /// <summary>Waiting will not help: it takes a deployment or a repair.</summary>
    public bool NeedsOperator { get; private set; }

    public bool IsHeld => IsManual || (Gap == BuildGap.Ahead && Doubter is not null);

    /// <summary>Each node's doubt, and its manual hold as an empty reason.</summary>
    public IEnumerable<(NodeId Node, string Reason)> Holds => _nodes.Where(node => node.Holds).Select(node => (node.Id, ""))
        .Concat(_nodes.Where(node => node.Doubt.Length > 0).Select(node => (node.Id, node.Doubt)));

    /// <summary>Only an operator ends the hold.</summary>
    public bool IsManual => Gap == BuildGap.Ahead && _nodes.Any(node => node.Holds);

    /// <summary>Every member that matters has answered, and has applied the rules of the one build that they all run.</summary>
    public bool IsFinalized => Gap == BuildGap.None && _silent.Count == 0 && !_isUncertain;

    private NodeReport? Doubter => Array.Find(_nodes, node => node.Doubt.Length > 0);

    /// <summary>The decision to finalize what the nodes run.</summary>
    public Finalization Decide() => new(
        _nodes.Max(node => node.Latest.Number) + 1, [.. _counted.Select(member => member.Key).Where(key => key != 0).Distinct().Order()]);

    /// <summary>What is in the way, in words.</summary>
    /// <param name="isReleased">An operator has lifted the hold.</param>
    public string Describe(bool isReleased)
    {
        IEnumerable<string> reasons = IsBlocked || (IsHeld && !isReleased)
            ? _blockers
            : Migrations.Laggards.Any() ? Migrations.Laggards
            : _counted.Where(m => m.Gap != BuildGap.None).Select(m => $"node {m.Node} has not finalized stream {m.Label} yet");
        string[] all = [.. reasons];
        List<string> named = [.. all.Take(MaxNamed)];
        if (all.Length > MaxNamed)
        {
            named.Add($"and {all.Length - MaxNamed} more");
        }

        if (IsHeld && !isReleased && Doubter is { } doubter)
        {
            named.Add($"on node {doubter.Id}, {doubter.Doubt}: roll back, or run 'raftactors finalize' if the build is right");
        }

        if (IsManual && !isReleased)
        {
            named.Add($"finalize = manual on {Nodes(_nodes.Where(node => node.Holds).Select(node => node.Id))}: run 'raftactors finalize'");
        }

        return string.Join("; ", named);
    }

    private static string Nodes(IEnumerable<NodeId> ids) => ids.Count() == 1 ? $"node {ids.First()}" : $"nodes {string.Join(", ", ids)}";

    /// <summary>A learner that keeps a state of its own never runs the voters' build. It only has to support their version.</summary>
    private static bool HasOwnApplication(MemberSurvey member, MemberSurvey[] all) =>
        member is { IsLearner: true, Key: not 0 } && all.Any(m => !m.IsLearner)
        && all.Where(m => !m.IsLearner).All(voter => voter.Class != member.Class && voter.Version <= member.Version);

    private void Judge(MemberSurvey[] members)
    {
        // A member that does not serve may have been removed without knowing it, so the others' view of the membership counts.
        MemberSurvey[] views = members.Any(m => m.IsCurrent) ? [.. members.Where(m => m.IsCurrent)] : members;
        HashSet<NodeId> required = [.. views.SelectMany(m => m.Required)];
        HashSet<NodeId> optional = [.. views.SelectMany(m => m.Optional)];
        NodeId[] present = [.. members.Select(m => m.Node)];
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.FinalizationIgnoresSilentNodes)
        {
            required.IntersectWith(present);
        }

#endif
        foreach (NodeId silent in required.Except(present))
        {
            _silent.TryAdd(silent, members[0].Label);
        }

        _lacksOptional |= optional.Except(present).Any();
        MemberSurvey[] counted = [.. members.Where(m => required.Contains(m.Node) || (optional.Contains(m.Node) && m.Key != 0))];
        MemberSurvey[] compared = [.. counted.Where(m => !HasOwnApplication(m, counted))];
        _counted.AddRange(compared);
        foreach (MemberSurvey troubled in counted.Where(m => m.Trouble.Length > 0))
        {
            _blockers.Add($"on node {troubled.Node}, {troubled.Trouble}");
            _blocking.Add(troubled.Node);
            NeedsOperator |= troubled.HasStopped;
            _isUncertain |= !troubled.IsCurrent;
        }

        // A byte state machine, such as a learner that forwards the log, has no schema to differ in.
        MemberSurvey[] known = [.. compared.Where(m => m.Key != 0)];
        bool schemasDiffer = known.Select(m => m.SchemaHash).Where(hash => hash != 0).Distinct().Count() > 1;
        if (schemasDiffer || known.DistinctBy(m => m.Version).Count() > 1)
        {
            // Otherwise a node that was rolled back too late looks like the first of a deployment. A lower version has no gap either.
            MemberSurvey? finalized = known.Where(m => m is { IsCurrent: true, Gap: BuildGap.None }).MaxBy(m => m.Version);
            IEnumerable<string> builds = known
                .GroupBy(m => schemasDiffer ? $"version {m.Version} with types {(uint)m.SchemaHash:x8}" : $"version {m.Version}")
                .Select(build => $"{build.Key} on {Nodes(build.Select(m => m.Node))}{(build.Contains(finalized) ? " (finalized)" : "")}");

            // Those that have not been deployed; if all have, they disagree.
            MemberSurvey[] behind = [.. known.Where(m => m.Gap != BuildGap.Ahead)];
            _blocking.UnionWith((behind.Length > 0 ? behind : known).Select(m => m.Node));
            BlockForGood($"stream {members[0].Label} has {string.Join(" and ", builds)}");
        }
    }

    private void BlockForGood(string reason)
    {
        _blockers.Add(reason);
        NeedsOperator = _isUncertain = true;
    }
}
