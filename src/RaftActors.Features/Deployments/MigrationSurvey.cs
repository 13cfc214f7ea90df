namespace RaftActors.Features.Deployments;

/// <summary>What a voter says about a migration that its stream still needs.</summary>
/// <param name="Label">The stream or tenant.</param>
/// <param name="Stage">How far it is.</param>
/// <param name="Age">The time since its round began, or since it failed.</param>
/// <param name="Error">Where and how the last attempt has failed; empty if none has.</param>
/// <param name="IsDecided">The cluster has finalized the build already, so this migration is in the way of no decision.</param>
internal sealed record MigrationSurvey(string Label, MigrationStage Stage, TimeSpan Age, string Error, bool IsDecided)
{
    /// <summary>Empty unless it is a tenant.</summary>
    public string Catalog { get; init; } = "";

    /// <summary>Null if there is nothing to say: it has never failed, and takes no time.</summary>
    public string? Describe() =>
        Stage == MigrationStage.Running && Age.TotalSeconds >= 1 ? $"stream {Label} has been migrating for {(long)Age.TotalSeconds} s"
        : Stage != MigrationStage.Ready && Error.Length > 0 ? $"the migration of stream {Label} failed {Error}"
        : null;
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum MigrationStage : byte
{
    /// <summary>Only its leader can say.</summary>
    Following = 0,

    /// <summary>It begins when the finalizer says so.</summary>
    Due = 1,
    Running = 2,

    /// <summary>It has succeeded, and commands wait for the decision.</summary>
    Ready = 3,

    /// <summary>It is too early to try again.</summary>
    Failed = 4,
}
