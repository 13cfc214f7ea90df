namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>What follows from the answers of some nodes about all nodes of their cluster.</summary>
internal sealed class ClusterFacts
{
    private readonly Dictionary<uint, string> _addresses = [];

    /// <param name="answers">The reports from each address that was asked; null if it did not answer.</param>
    public ClusterFacts(IReadOnlyList<(string Address, IReadOnlyList<MemberReport>? Reports)> answers)
    {
        All = [.. answers.SelectMany(static answer => answer.Reports ?? []).DistinctBy(static r => (r.StreamId, r.NodeId, r.Identity))];
        Declared = [.. All.Where(static report => !report.IsTenant)];
        foreach ((uint id, string address) in Declared.OrderBy(static r => (r.Generation, r.Commit)).SelectMany(r => r.Addresses ?? []))
        {
            _addresses[id] = Plain(address);
        }

        // The operator reaches a node where it has answered, whatever its peers call it.
        foreach ((string address, IReadOnlyList<MemberReport>? reports) in answers.Where(static answer => answer.Reports is [_, ..]))
        {
            _addresses[reports![0].NodeId] = address;
        }

        Streams = [.. All.GroupBy(static report => report.StreamId).Select(static members => members.ToArray())];
        Answering = [.. All.Select(static report => report.NodeId).Distinct().Order()];
        SilentAddresses = [.. answers.Where(static answer => answer.Reports is null).Select(static answer => answer.Address)];
        uint[] others = [.. Streams.SelectMany(members => ViewOf(members).Membership.All).Except(Answering).Order()];

        // Earlier releases report no addresses, and the operator may use other names. Then the number of answers tells.
        Unasked = others.Length <= answers.Count(static answer => answer.Reports is not [_, ..]) ? [] : [.. others.Where(IsUnasked)];
        Silent = [.. others.Except(Unasked)];
        Outage = new Outage(Answering.Concat(others)
            .ToDictionary(id => id, id => Answering.Contains(id) ? Array.FindAll(All, report => report.NodeId == id) : null));

        bool IsUnasked(uint id) => _addresses.TryGetValue(id, out string? address)
            ? !answers.Any(answer => Plain(answer.Address).Equals(address, StringComparison.OrdinalIgnoreCase))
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

    public string[] SilentAddresses { get; }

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
}
