namespace RaftActors.Features.Deployments;

/// <summary>The migrations in the answers to one poll. Those that a decision waits for are its participants.</summary>
internal sealed class PendingMigrations
{
    /// <summary>
    /// This many tenants stand for a catalog, and one that succeeds is enough. So a migration that cannot work at all ends no rollback,
    /// while the data of one tenant holds up no other.
    /// </summary>
    public const int Canaries = 3;

    private readonly MigrationSurvey[] _decided;

    public PendingMigrations(IEnumerable<MigrationSurvey> surveys)
    {
        // The leader's word counts. A follower's only shows that a stream is not ready while its leader changes.
        MigrationSurvey[] all =
        [
            .. surveys.GroupBy(m => m.Label).Select(stream => stream.MaxBy(m => m.Stage)!).OrderBy(m => m.Label, StringComparer.Ordinal),
        ];
        MigrationSurvey[][] groups =
        [
            .. all.Where(m => !m.IsDecided).GroupBy(m => m.Catalog.Length > 0 ? m.Catalog : m.Label)
                .Select(group => group.Take(Canaries).ToArray()),
        ];
        Participants = [.. groups.Select(group => group.OrderBy(m => m.Stage == MigrationStage.Failed).ThenByDescending(Rank).First())];

        // Those that have failed go first. The others would hold their writes for each retry, only to be undone.
        bool isInDoubt = Array.Exists(Participants, m => m.Error.Length > 0 && m.Stage != MigrationStage.Ready);
        Labels =
        [
            .. groups.Where((_, i) => !isInDoubt || Participants[i].Error.Length > 0 || IsUnderWay(Participants[i]))
                .SelectMany(group => group).Select(m => m.Label),
        ];
        _decided = Array.FindAll(all, m => m.IsDecided);

        // Of tenants that have all failed, the latest.
        static (MigrationStage, TimeSpan) Rank(MigrationSurvey m) => (m.Stage, -m.Age);
    }

    /// <summary>One for each stream or catalog. All have to be ready first, or one that fails could not be rolled back.</summary>
    public MigrationSurvey[] Participants { get; }

    /// <summary>The streams and tenants that have to migrate for that now.</summary>
    public string[] Labels { get; }

    public bool AreReady => Array.TrueForAll(Participants, m => m.Stage == MigrationStage.Ready);

    public bool AreUnderWay => Array.Exists(Participants, IsUnderWay);

    public bool HaveFailed => Array.Exists(Participants, m => m.Stage == MigrationStage.Failed);

    /// <summary>The participants that only followers have reported.</summary>
    public IEnumerable<string> WithoutLeader => Participants.Where(m => m.Stage == MigrationStage.Following).Select(m => m.Label);

    /// <summary>What is in the way of the decision, in words.</summary>
    public IEnumerable<string> Blockers => Participants.Select(m => m.Describe()).OfType<string>();

    /// <summary>Why streams and tenants have not followed an earlier decision, in words.</summary>
    public IEnumerable<string> Laggards => _decided.Select(m => m.Describe()).OfType<string>();

    /// <summary>One has failed no longer ago than this. Those of an earlier decision count only if no other decision is pending.</summary>
    public bool HasFailedWithin(TimeSpan time) =>
        Array.Exists(Participants.Length > 0 ? Participants : _decided, m => m.Stage == MigrationStage.Failed && m.Age <= time);

    /// <summary>False while a stream that begins now would only hold its writes back for one that is slow, or has no leader.</summary>
    public bool MayBegin(TimeSpan slowAfter) =>
        !WithoutLeader.Any() && !Array.Exists(Participants, m => m.Stage == MigrationStage.Running && m.Age > slowAfter);

    private static bool IsUnderWay(MigrationSurvey m) => m.Stage is MigrationStage.Running or MigrationStage.Ready;
}
