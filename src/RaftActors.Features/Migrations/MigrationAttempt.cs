using RaftActors.Features.Versions;

namespace RaftActors.Features.Migrations;

/// <summary>
/// One run of <c>OnVersionRaised</c> before its raise is in the log. The state machine keeps the result if that raise is the next entry to
/// change the state, and otherwise undoes it. So whatever is decided about an attempt, the state follows from the log alone.
/// </summary>
/// <param name="version">The version that it migrates to.</param>
/// <param name="raise">The entry that the raise is expected to be. A store may derive random numbers from it.</param>
internal sealed class MigrationAttempt(int version, VersionRaise raise)
{
    private volatile bool _isCancelled;

    public int Version => version;

    public VersionRaise Raise => raise;

    /// <summary>Otherwise a state in memory can be restored only in a new object.</summary>
    public bool HasSnapshot { get; init; }

    /// <summary>The state machine takes no message while it migrates, so it reads this to end early.</summary>
    public bool IsCancelled => _isCancelled;

    public void Cancel() => _isCancelled = true;

    /// <summary>True if applying the batch keeps the attempt, false if that undoes it, and null if the batch changes no state.</summary>
    public bool? IsKeptBy(EntryBatch batch) =>
        LogRules.Of(batch) is { } rules ? rules.Version == version && rules.Skipped.IsEmpty
        : RuleEntries.HasCommands(batch) ? false
        : null;
}
