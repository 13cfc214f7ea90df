namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>What the running nodes report while others are down, and what follows from that for a node that is to leave.</summary>
internal sealed class Outage
{
    private const int MaxNamed = 10;

    private readonly HashSet<uint> _running;
    private readonly MemberReport[] _streams;
    private readonly ILookup<uint, MemberReport> _members;
    private readonly IReadOnlyDictionary<uint, Silence> _silences;

    /// <param name="reports">The streams of each known node; null for a node that does not answer.</param>
    /// <param name="silences">Why they do not answer, where that is known.</param>
    public Outage(IReadOnlyDictionary<uint, MemberReport[]?> reports, IReadOnlyDictionary<uint, Silence>? silences = null)
    {
        _silences = silences ?? new Dictionary<uint, Silence>();
        MemberReport[] all = [.. reports.Values.SelectMany(r => r ?? [])];

        // The tool may be unable to reach a node that the others reach.
        _running = [.. reports.Where(n => n.Value is not null).Select(n => n.Key)];
        bool seesAll = !all.SelectMany(r => r.Peers).Any(peer => peer.Reachable && !_running.Contains(peer.NodeId));
        _running.UnionWith(all.SelectMany(r => r.Peers).Where(peer => peer.Reachable).Select(peer => peer.NodeId));
        BadDisks = all.Where(r => !r.IsTenant && MemberFaults.OfDisk(r) is not null).DistinctBy(r => r.NodeId)
            .ToDictionary(r => r.NodeId, r => MemberFaults.OfDisk(r)!);
        _running.ExceptWith(BadDisks.Keys);
        all = Array.FindAll(all, r => !BadDisks.ContainsKey(r.NodeId));
        Down = [.. reports.Keys.Except(_running).Order()];
        _streams =
        [
            .. all.GroupBy(r => r.StreamId).Where(stream => stream.All(r => r.KnownHealth != StreamHealth.Starting))
                .Select(stream => stream.MaxBy(r => (r.Generation, r.IsLeader, r.Commit, r.LastIndex))!)
                .Where(r => r.LastIndex > 0 || seesAll).OrderBy(r => r.StreamId),
        ];
        _members = all.ToLookup(r => r.StreamId);
    }

    /// <summary>The nodes that do not answer, and those with <see cref="BadDisks"/>.</summary>
    public uint[] Down { get; }

    /// <summary>The nodes that run, but cannot take part with their disk, each with its <see cref="MemberFaults.OfDisk"/>.</summary>
    public Dictionary<uint, string> BadDisks { get; }

    /// <summary>The streams that cannot elect a leader without nodes that are down, as their most advanced members see them.</summary>
    public IEnumerable<MemberReport> WithoutQuorum =>
        _streams.Where(s => Down.Length > 0 && !s.IsLeader && s.Membership.ToleratedFailures(_running) < 0);

    /// <summary>The streams that have stopped or hang, as their leaders see them.</summary>
    public IEnumerable<MemberReport> Halted => _streams.Where(s => s.IsLeader && !s.IsReady
        && _members[s.StreamId].Any(member => member.KnownHealth is StreamHealth.Failed or StreamHealth.Stalled));

    public static string Nodes(IReadOnlyCollection<uint> ids) =>
        ids.Count == 1 ? $"node {ids.First()}" : $"nodes {string.Join(", ", ids.SkipLast(1))} and {ids.Last()}";

    public static string Names(IReadOnlyCollection<MemberReport> streams) =>
        string.Join(", ", streams.Take(MaxNamed).Select(s => TerminalText.Short(s.Name)))
        + (streams.Count > MaxNamed ? $" and {streams.Count - MaxNamed} more" : string.Empty);

    /// <summary>Why a node that is <see cref="Down"/> does not take part, in words that follow its name.</summary>
    public string WhyDown(uint node) => BadDisks.GetValueOrDefault(node) ?? _silences.GetValueOrDefault(node).Describe();

    /// <summary>
    /// Why these nodes must not be given up although they do not answer, and what to do instead: one of them is running, and they may
    /// be a healthy majority. Null if none is known to run.
    /// </summary>
    public string? WhyNotGone(IEnumerable<uint> nodes) =>
        nodes.Where(id => _silences.GetValueOrDefault(id).IsRunning()).Order().ToArray() is [var node, ..]
            ? $"Node {node} {WhyDown(node)}. {_silences[node].Remedy()}"
            : null;

    /// <summary>The members that a stream can be recovered with; none if no running voter has any of its data.</summary>
    public uint[] SurvivorsOf(MemberReport stream)
    {
        uint[] members = [.. stream.Membership.All.Where(_running.Contains)];
        return stream.LastIndex > 0 && members.Any(id => stream.Membership.KindOf(id) == MemberKind.Voter) ? members : [];
    }

    /// <summary>Not those that have another member down, which may have writes that the survivors lack.</summary>
    public MemberReport[] Recoverable(uint[] gone) =>
        [.. WithoutQuorum.Where(s => SurvivorsOf(s) is [_, ..] left && s.Membership.All.Except(left).All(gone.Contains))];

    /// <summary>What to do about the streams that a recovery leaves without a quorum; empty if there are none.</summary>
    public string[] WhyNotRecoverable(uint[] gone)
    {
        MemberReport[] lost = [.. WithoutQuorum.Where(s => SurvivorsOf(s).Length == 0)];
        MemberReport[] waiting = [.. WithoutQuorum.Except(lost).Except(Recoverable(gone))];
        uint[] unnamed = [.. waiting.SelectMany(s => s.Membership.All).Except(_running).Except(gone).Order()];
        List<string> lines = [];
        if (waiting.Length > 0)
        {
            string remedy = WhyNotGone(unnamed) ?? $"Start {Nodes(unnamed)}, or if gone for good, add {Ids(unnamed)}.";
            lines.Add($"Left without a quorum: {Names(waiting)}. {remedy}");
        }

        if (lost.Length > 0)
        {
            lines.Add(WhyNotGone(Down) is { } running
                ? $"Left without a quorum: {Names(lost)}. {running}"
                : $"Left without a quorum, because {NoCopyOf(lost)}.");
        }

        return [.. lines];
    }

    /// <summary>Why a node cannot be removed from these streams, which no catalog moves; null if nothing is known against it.</summary>
    public string? WhyNotRemovable(uint leaving, IReadOnlySet<uint> streams, bool isReplaced, string options)
    {
        MemberReport[] fragile =
        [
            .. _streams.Where(s => streams.Contains(s.StreamId) && !isReplaced && _running.Contains(leaving))
                .Where(s => s.Membership.Voters?.Where(id => id != leaving).ToArray() is [_, ..] rest
                    && rest.Length < s.Membership.Voters.Length && 2 * rest.Count(Down.Contains) >= rest.Length),
        ];
        return WhyWithoutQuorum([.. WithoutQuorum.Where(s => streams.Contains(s.StreamId))], options)
            ?? (fragile.Length == 0 ? null
                : $"Without node {leaving}, these streams would lose their quorum: {Names(fragile)}. Start or drain {Nodes(Down)} first.");
    }

    /// <summary>Why the replicas of a catalog do not leave a node; null if they may only be slow.</summary>
    public string? WhyNotDrained(uint leaving, (uint First, uint Last) catalog, string options)
    {
        uint[] others = [.. Down.Where(id => id != leaving)];
        MemberReport[] cornered =
        [
            .. _streams.Where(s => IsConcerned(s) && s.IsLeader && _running.All(id => s.Membership.Voters?.Contains(id) == true))
                .Where(s => s.Membership.Outgoing is not [_, ..]),
        ];
        return WhyWithoutQuorum([.. WithoutQuorum.Where(IsConcerned)], options)
            ?? (cornered.Length == 0 || others.Length == 0 ? null
                : $"No running node can take node {leaving}'s replica of {Names(cornered)}. Start {Nodes(others)}, or add another node.");

        // A new replica of a stream whose members are all down knows no members.
        bool IsConcerned(MemberReport stream) => stream.StreamId >= catalog.First && stream.StreamId <= catalog.Last
            && (stream.Membership.All.Contains(leaving) || stream.LastIndex == 0);
    }

    private static string Ids(uint[] nodes) => string.Join(' ', nodes.Select(id => $"--id {id}"));

    private static string NoCopyOf(MemberReport[] streams) =>
        $"no running node has a copy of {Names(streams)}: delete those streams, or restore a backup";

    private string? WhyWithoutQuorum(MemberReport[] streams, string options)
    {
        if (streams.Length == 0)
        {
            return null;
        }

        string problem = $"These streams have no quorum without {Nodes(Down)}: {Names(streams)}.";
        if (WhyNotGone(Down) is { } running)
        {
            return $"{problem} {running}";
        }

        MemberReport[] recoverable = [.. streams.Where(s => SurvivorsOf(s).Length > 0)];
        MemberReport[] lost = [.. streams.Except(recoverable)];
        List<string> lines = [problem];
        lines.Add("If one of those nodes can return with its data, start it: then nothing is lost. If they are gone for good:");
        if (recoverable.Length > 0)
        {
            lines.Add($"  raftactors nodes recover {Ids(Down)} {options}");
        }

        if (lost.Length > 0)
        {
            lines.Add($"  {NoCopyOf(lost)}");
        }

        return string.Join(Environment.NewLine, lines);
    }
}
