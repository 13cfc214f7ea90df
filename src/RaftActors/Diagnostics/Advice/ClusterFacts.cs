namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>What follows from the answers of some nodes about all nodes of their cluster.</summary>
internal sealed class ClusterFacts
{
    private readonly Dictionary<uint, string> _addresses = [];

    /// <param name="answers">One for each address that was asked.</param>
    public ClusterFacts(IReadOnlyList<NodeAnswer> answers)
    {
        All = [.. answers.SelectMany(static answer => answer.Reports).DistinctBy(static r => (r.StreamId, r.NodeId, r.Identity))];
        Declared = [.. All.Where(static report => !report.IsTenant)];
        foreach ((uint id, string address) in Declared.OrderBy(static r => (r.Generation, r.Commit)).SelectMany(r => r.Addresses ?? []))
        {
            _addresses[id] = Plain(address);
        }

        // The operator reaches a node where it has answered, whatever its peers call it.
        foreach (NodeAnswer answer in answers.Where(static answer => answer.Reports is [_, ..]))
        {
            _addresses[answer.Reports[0].NodeId] = answer.Address;
        }

        Streams = [.. All.GroupBy(static report => report.StreamId).Select(static members => members.ToArray())];
        Answering = [.. All.Select(static report => report.NodeId).Distinct().Order()];
        Unanswered = [.. answers.Where(static answer => answer.IsSilent)];
        IsIncomplete = answers.Any(static answer => answer is { Trouble: not null, IsSilent: false });
        uint[] others = [.. Streams.SelectMany(members => ViewOf(members).Membership.All).Except(Answering).Order()];

        // The operator may use other names than the members do. Then the number of answers tells.
        Unasked = others.Length <= answers.Count(static answer => answer.Reports is not [_, ..]) ? [] : [.. others.Where(IsUnasked)];
        Silent = [.. others.Except(Unasked)];
        Outage = new Outage(
            Answering.Concat(others)
                .ToDictionary(id => id, id => Answering.Contains(id) ? Array.FindAll(All, report => report.NodeId == id) : null),
            Silent.ToDictionary(id => id, id => Array.Find(Unanswered, answer => IsAt(answer, AddressOf(id)))?.Silence ?? default));
        Histories = FindHistories();

        bool IsUnasked(uint id) => _addresses.TryGetValue(id, out string? address)
            ? !answers.Any(answer => IsAt(answer, address))
            : Declared.Any(report => report.Addresses is null && report.Membership.All.Contains(id));
    }

    public MemberReport[] All { get; }

    /// <summary>Those that are not of tenants.</summary>
    public MemberReport[] Declared { get; }

    /// <summary>The reports of each stream.</summary>
    public MemberReport[][] Streams { get; }

    public uint[] Answering { get; }

    /// <summary>The members that were asked in vain.</summary>
    public uint[] Silent { get; }

    /// <summary>The members of which nothing is known.</summary>
    public uint[] Unasked { get; }

    /// <summary>The addresses that were asked in vain, whether or not they are those of members.</summary>
    public NodeAnswer[] Unanswered { get; }

    /// <summary>True if an answer is still awaited, or cannot be read.</summary>
    public bool IsIncomplete { get; }

    /// <summary>The members of the first declared stream that has separate histories, by history. Empty if no stream has.</summary>
    public MemberReport[][] Histories { get; }

    /// <summary>
    /// The only one of the <see cref="Histories"/> that a restore has not replaced, according to the backups; null if they do not tell.
    /// </summary>
    public MemberReport[]? CurrentHistory =>
        Array.FindAll(Histories, static side => !side.All(static m => m.Has(Faults.AwaitsEntries))) is [var only] ? only : null;

    public Outage Outage { get; }

    /// <summary>The report that knows most about the cluster. There must be at least one report.</summary>
    public MemberReport BestInformed => ViewOf(Declared.DefaultIfEmpty(All[0]));

    public IEnumerable<string> Addresses => _addresses.OrderBy(static node => node.Key).Select(static node => node.Value);

    /// <summary>The report that knows most about a stream.</summary>
    public static MemberReport ViewOf(IEnumerable<MemberReport> members) =>
        members.MaxBy(static r => (MemberFaults.OfDisk(r) is null, r.Generation, r.IsLeader, r.Commit, r.LastIndex))!;

    /// <summary>The greatest of the nodes that have a leader; null if none of them writes backups.</summary>
    public static long? BackupAgeOf(IEnumerable<MemberReport> reports) => reports.Where(r => r.Leader != 0).Max(r => r.BackupAgeSeconds);

    public string AddressOf(uint node) => _addresses.GetValueOrDefault(node, "HOST:PORT");

    /// <summary>Whether the node belongs to any declared stream, as far as the best informed members know.</summary>
    public bool IsMember(uint node) => Streams.Select(ViewOf).Any(view => !view.IsTenant && view.Membership.All.Contains(node));

    private static string Plain(string address) => address[(address.LastIndexOf('@') + 1)..];

    private static bool IsAt(NodeAnswer answer, string address) =>
        Plain(answer.Address).Equals(address, StringComparison.OrdinalIgnoreCase);

    private MemberReport[][] FindHistories() => Streams.Where(static members => !members[0].IsTenant)
        .Select(static members => members.Where(static m => m.HasIdentity).GroupBy(static m => m.Identity, (_, side) => side.ToArray()))
        .FirstOrDefault(static sides => sides.Count() > 1)?.ToArray() ?? [];
}
