using System.Text.Json;

namespace RaftActors.Hosting.Dashboard;

/// <summary>What a node says of one of its streams, as <see cref="StreamStatusJson"/> writes it. Nodes of other versions say more or less.</summary>
internal sealed record MemberReport
{
    private static readonly JsonSerializerOptions Keys = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
    };

    public required uint StreamId { get; init; }

    public string? Stream { get; init; }

    public required uint NodeId { get; init; }

    public string Role { get; init; } = "";

    public long Term { get; init; }

    public uint Leader { get; init; }

    public DateTimeOffset? LeaderSince { get; init; }

    public string Health { get; init; } = "";

    public string? HealthReason { get; init; }

    public bool? Ready { get; init; }

    public long Commit { get; init; }

    public long Applied { get; init; }

    public long LastIndex { get; init; }

    public uint Generation { get; init; }

    /// <summary>Null from a release that does not say.</summary>
    public bool? RollbackPossible { get; init; }

    public string? FinalizationWaitsFor { get; init; }

    public string Identity { get; init; } = "none";

    public MembersReport Membership { get; init; }

    public PeerReport[] Peers { get; init; } = [];

    public string Name => string.IsNullOrEmpty(Stream) ? $"{StreamId}" : Stream;

    public bool IsLeader => Role == "leader";

    public bool IsReady => Ready ?? Health == "healthy";

    public string Members => string.Join(
        ", ", Membership.All.Select(id => Membership.KindOf(id) is not MemberKind.Voter and var kind ? $"{id} ({kind})" : $"{id}"));

    public static MemberReport Of(StreamStatus s) => new()
    {
        StreamId = s.Stream.Value,
        Stream = s.Name,
        NodeId = s.Node.Value,
        Role = s.Role.ToString().ToLowerInvariant(),
        Term = s.Term.Value,
        Leader = s.Leader.Value,
        LeaderSince = s.LeaderSince,
        Health = JsonNamingPolicy.KebabCaseLower.ConvertName(s.Health.ToString()),
        HealthReason = s.HealthReason,
        Ready = s.IsReady,
        Commit = s.CommitIndex.Value,
        Applied = s.AppliedIndex.Value,
        LastIndex = s.LastEntry.Index.Value,
        Generation = s.Generation.Number,
        RollbackPossible = s.IsRollbackPossible,
        FinalizationWaitsFor = s.FinalizationWaitsFor,
        Identity = s.Identity.ToString(),
        Membership = MembersReport.Of(s.Membership),
        Peers = [.. s.Peers.Select(p => new PeerReport(p.Node.Value, p.Match.Value, p.State, p.Reachable))],
    };

    /// <summary>A word of the status as the page spells it: "slow-disk" is SlowDisk. Unknown words stay as they are.</summary>
    public static string Spell<T>(string word)
        where T : struct, Enum =>
        Enum.TryParse(word.Replace("-", "", StringComparison.Ordinal), ignoreCase: true, out T known) ? known.ToString() : word;

    public bool SharesHistoryWith(MemberReport other) =>
        Generation == other.Generation && (Identity == other.Identity || Identity == "none" || other.Identity == "none");

    /// <summary>A node's lines for <see cref="TryRead"/>. They lack the state hash, which no report shows.</summary>
    public static Task<IReadOnlyList<string>> FetchAsync(
        RaftAdmin admin, string address, string systemName, TimeSpan timeout, CancellationToken cancellationToken) =>
        admin.ProbeAsync(address, systemName, timeout, cancellationToken);

    /// <summary>Null for what is no status.</summary>
    public static MemberReport? TryRead(string line)
    {
        try
        {
            return JsonSerializer.Deserialize<MemberReport>(line, Keys);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>How far another member is, as the leader sees it.</summary>
internal readonly record struct PeerReport(uint NodeId, long Match, string? State, bool Reachable);
