using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// A <see cref="StreamStatus"/> as nodes send it and tools read it. The public properties are the keys of its JSON, and are only ever
/// added. A key that an older node omits has its default. Role and health are words, because a newer node may know more of them.
/// </summary>
internal sealed record MemberReport
{
    // Without it, a tool of release 0.7.0 would force a recovery without a new epoch.
    private const int FormatWithGaps = 2;

    private static readonly Dictionary<string, StreamHealth> Healths = Enum.GetValues<StreamHealth>().ToDictionary(WordFor);

    public required uint StreamId { get; init; }

    public string? Stream { get; init; }

    public required uint NodeId { get; init; }

    public string Role { get; init; } = "";

    public long Term { get; init; }

    public uint VotedFor { get; init; }

    public uint Leader { get; init; }

    public DateTimeOffset? LeaderSince { get; init; }

    public string Health { get; init; } = "";

    public string? HealthReason { get; init; }

    public string? Failure { get; init; }

    public bool? Ready { get; init; }

    public bool LeaseValid { get; init; }

    public bool ReadOnly { get; init; }

    public long Commit { get; init; }

    public long CommitTerm { get; init; }

    public uint Generation { get; init; }

    public uint GenerationOrigin { get; init; }

    public long Applied { get; init; }

    public long Durable { get; init; }

    public long LastIndex { get; init; }

    public long LastTerm { get; init; }

    public long SnapshotIndex { get; init; }

    /// <summary>As text: a 64-bit digest does not fit the numbers of many JSON readers.</summary>
    public string? StateHash { get; init; }

    public string? Incarnation { get; init; }

    public string? Identity { get; init; }

    public bool LostJournal { get; init; }

    public int Sessions { get; init; }

    public long VerifiedIndex { get; init; }

    public int? StateMachineVersion { get; init; }

    public int EffectiveVersion { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SqliteVersion { get; init; }

    public bool? RollbackPossible { get; init; }

    public string? FinalizationWaitsFor { get; init; }

    public int LogFormat { get; init; }

    public MembersReport Membership { get; init; }

    public PeerReport[] Peers { get; init; } = [];

    public QueuesReport? Queues { get; init; }

    public double TimerLagMs { get; init; }

    public long ProcessMemoryBytes { get; init; }

    public long ManagedMemoryBytes { get; init; }

    /// <summary>The codes of its <see cref="Diagnostics.Faults"/>; absent if it has none, and up to 0.7.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Faults { get; init; }

    /// <inheritdoc cref="StreamStatus.StoppedAt"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? StoppedAt { get; init; }

    /// <summary>Those of the members. Like the keys below, it is only in the report of a declared stream.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Dictionary<uint, string>? Addresses { get; init; }

    /// <summary>The declared streams that the node does not run now; absent if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? AbsentStreams { get; init; }

    /// <inheritdoc cref="Internal.Members.AbsentStreams.Wait"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? StartWait { get; init; }

    /// <summary>For how long the node has had writes that its backup folder cannot restore; absent without such a folder.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? BackupAgeSeconds { get; init; }

    /// <inheritdoc cref="StreamStatus.BackedUpIndex"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long BackedUpIndex { get; init; }

    /// <summary>The migrations of EF Core that the node would hold back, because a restore has undone them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? UndoneMigrations { get; init; }

    /// <summary>The undone migration that the node's build would repeat, and now holds back: its name, or "to version N".</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HeldMigration { get; init; }

    /// <inheritdoc cref="Resources.NodeResources.RewoundFrom"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? RewoundFrom { get; init; }

    // What follows from the keys is internal, which keeps it out of the JSON.
    internal string Name => string.IsNullOrEmpty(Stream) ? $"{StreamId}" : Stream;

    /// <summary>Null for a word of a newer release.</summary>
    internal StreamHealth? KnownHealth => Healths.TryGetValue(Health, out StreamHealth known) ? known : null;

    internal bool IsTenant => Addresses is null && Name.Contains('/', StringComparison.Ordinal);

    internal bool IsLeader => Role == "leader";

    internal bool IsReady => Ready ?? KnownHealth == StreamHealth.Healthy;

    internal bool HasIdentity => Identity is not (null or "none");

    internal string Members => string.Join(
        ", ", Membership.All.Select(id => Membership.KindOf(id) is not MemberKind.Voter and var kind ? $"{id} ({kind})" : $"{id}"));

    public static MemberReport Of(StreamStatus s) => new()
    {
        StreamId = s.Stream.Value,
        Stream = s.Name,
        NodeId = s.Node.Value,
        Role = s.Role.ToString().ToLowerInvariant(),
        Term = s.Term.Value,
        VotedFor = s.VotedFor.Value,
        Leader = s.Leader.Value,
        LeaderSince = s.LeaderSince,
        Health = WordFor(s.Health),
        HealthReason = s.HealthReason,
        Failure = s.FailureReason,
        Faults = FaultCodes.Write(s.Faults, s.Health),
        StoppedAt = s.StoppedAt?.Value,
        Ready = s.IsReady,
        LeaseValid = s.IsLeaderLeaseValid,
        ReadOnly = s.IsReadOnly,
        Commit = s.CommitIndex.Value,
        CommitTerm = s.CommitTerm.Value,
        Generation = s.Generation.Number,
        GenerationOrigin = s.Generation.Origin.Value,
        Applied = s.AppliedIndex.Value,
        Durable = s.DurableIndex.Value,
        LastIndex = s.LastEntry.Index.Value,
        LastTerm = s.LastEntry.Term.Value,
        SnapshotIndex = s.SnapshotIndex.Value,
        StateHash = s.StateHash.ToString("x16", CultureInfo.InvariantCulture),
        Incarnation = s.Incarnation.ToString("x16", CultureInfo.InvariantCulture),
        Identity = s.Identity.ToString(),
        LostJournal = s.HasLostJournal,
        Sessions = s.Sessions,
        VerifiedIndex = s.VerifiedIndex.Value,
        StateMachineVersion = s.StateMachineVersion,
        EffectiveVersion = s.EffectiveVersion,
        SqliteVersion = s.SqliteVersion,
        RollbackPossible = s.IsRollbackPossible,
        FinalizationWaitsFor = s.FinalizationWaitsFor,
        LogFormat = FormatWithGaps,
        Membership = MembersReport.Of(s.Membership),
        Peers = [.. s.Peers.Select(p => new PeerReport(p.Node.Value, p.Match.Value, p.Next.Value, p.State, p.Reachable))],
        Queues = QueuesReport.Of(s.Queues),
        TimerLagMs = Math.Round(s.TimerLag.TotalMilliseconds, 1),
    };

    /// <summary>"noleader" is older than the hyphens.</summary>
    public static string WordFor(StreamHealth health) =>
        health == StreamHealth.NoLeader ? "noleader" : JsonNamingPolicy.KebabCaseLower.ConvertName(health.ToString());

    /// <summary>Null for what is no status.</summary>
    public static MemberReport? TryRead(string line)
    {
        try
        {
            return OperatorJson.Read<MemberReport>(line);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Leaves out what is no status.</summary>
    public static MemberReport[] ReadAll(IEnumerable<string> lines) => [.. lines.Select(TryRead).OfType<MemberReport>()];

    public MemberReport WithMemory() =>
        this with { ProcessMemoryBytes = Environment.WorkingSet, ManagedMemoryBytes = GC.GetTotalMemory(forceFullCollection: false) };

    public bool SharesHistoryWith(MemberReport other) =>
        Generation == other.Generation && (Identity == other.Identity || !HasIdentity || !other.HasIdentity);
}

/// <summary>How far another member is, as the leader sees it.</summary>
internal readonly record struct PeerReport(uint NodeId, long Match, long Next, string? State, bool Reachable);

/// <summary>The <see cref="QueueSizes"/> in a <see cref="MemberReport"/>.</summary>
internal sealed record QueuesReport(
    int OpenRequests, int WaitingForLeader, int Forwarded, int Waiters, long Apply,
    int JournalWrites, long JournalBytes, double JournalWriteMs, int Reads)
{
    public static QueuesReport Of(QueueSizes q) => new(
        q.OpenRequests, q.WaitingForLeader, q.Forwarded, q.Waiters, q.ApplyQueue,
        q.JournalWrites, q.JournalBytes, Math.Round(q.JournalWriteTime.TotalMilliseconds, 3), q.Reads);
}
