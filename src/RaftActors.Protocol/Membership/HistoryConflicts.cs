namespace RaftActors.Protocol;

/// <summary>The nodes that were found to hold another history of this stream, for the log and the member's health.</summary>
internal sealed class HistoryConflicts(RaftState state)
{
    private const int MaxNodes = 64;

    /// <summary>Election timeouts after which a silent node that is neither a member nor listed is forgotten.</summary>
    private const int Memory = 30;

    private readonly Dictionary<NodeId, Conflict> _conflicts = [];

    /// <summary>The nodes whose conflict is open.</summary>
    public IEnumerable<NodeId> Nodes => _conflicts.Count == 0 ? [] : Open(state.Now).Select(c => c.Node);

    public bool Has(NodeId node) => _conflicts.ContainsKey(node);

    public void Resolve(NodeId node) => _conflicts.Remove(node);

    public void Add(NodeId node, StreamIdentity met, string evidence)
    {
        if (!Has(node) && _conflicts.Count >= MaxNodes)
        {
            return;
        }

        if (!Has(node))
        {
            state.Emit(new Effect.StrangerRefused(node, state.Identity, met) { Evidence = evidence });
        }

        _conflicts[node] = new Conflict(node, evidence, TenureOf(node), state.Now);
    }

    /// <summary>The open conflicts in words; null when there is none.</summary>
    public string? Describe(TimeSpan now) => _conflicts.Count == 0 || !Open(now).Any()
        ? null
        : string.Join("; ", Open(now).Select(c => $"node {c.Node} holds a separately founded history of this stream ({c.Evidence})"))
            + ". Both keep their data. Decide which one to keep (docs/operations/membership.md)";

    private IEnumerable<Conflict> Open(TimeSpan now) => _conflicts.Values.OrderBy(c => c.Node).Where(c =>
        c.Tenure == TenureOf(c.Node)
        && (c.Tenure is not null || state.Configured.Find(c.Node) is not null || now - c.At < Memory * state.Options.ElectionTimeoutMax));

    private EntryId? TenureOf(NodeId node) => state.Membership.Find(node) is null ? null : state.Membership.JoinedAt(node);

    private sealed record Conflict(NodeId Node, string Evidence, EntryId? Tenure, TimeSpan At);
}
