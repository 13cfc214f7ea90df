namespace RaftActors.Features.Migrations;

/// <summary>How a migration has failed so far. It outlives the restarts of a member, because undoing an attempt may take one.</summary>
internal sealed class MigrationHistory
{
    /// <summary>Writes wait for each attempt, so the pause after it is this many times as long at first, and its square at last.</summary>
    private const int CostFactor = 10;

    private const int FirstTimeouts = 2;
    private const int LastTimeouts = 15;

    private int _failures;
    private bool _isCounted;

    /// <summary>Null if no attempt has failed.</summary>
    public MigrationFailure? Failure { get; private set; }

    /// <summary>How long the last attempt has held up writes.</summary>
    public TimeSpan Cost { get; set; }

    public void OnAttempt() => _isCounted = false;

    /// <summary>A member hears of one failure from its own attempt and from the leader.</summary>
    public void OnFailed(MigrationFailure failure)
    {
        _failures = failure.Version != Failure?.Version ? 1 : _isCounted ? _failures : _failures + 1;
        (Failure, _isCounted) = (failure, true);
    }

    /// <summary>The pause after the last failure.</summary>
    public TimeSpan Backoff(FeatureOptions options)
    {
        long first = Math.Max(options.ElectionTimeoutMax.Ticks * FirstTimeouts, Cost.Ticks * CostFactor);
        long last = Math.Max(options.ElectionTimeoutMax.Ticks * LastTimeouts, Cost.Ticks * CostFactor * CostFactor);
        return TimeSpan.FromTicks(Math.Min(first << Math.Clamp(_failures - 1, 0, 4), last));
    }
}

/// <param name="Error">Where it has failed, and with what.</param>
/// <param name="Version">The version that stays in effect.</param>
/// <param name="At">When.</param>
/// <param name="LastChange">The last entry that had changed the state by then.</param>
internal sealed record MigrationFailure(string Error, int Version, TimeSpan At, LogIndex LastChange);
