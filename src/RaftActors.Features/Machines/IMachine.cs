using RaftActors.Features.Comparison;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Machines;

/// <summary>The application's state machine, as the features may call it between two entries.</summary>
internal interface IMachine
{
    /// <inheritdoc cref="HashReport.Code"/>
    ulong Code { get; }

    /// <summary>Identifies the handlers and their version on every platform. It may miss a change, and the first call is slow.</summary>
    ulong Source { get; }

    /// <summary>Nothing is applied any more.</summary>
    bool HasFailed { get; }

    LogIndex AppliedIndex { get; }

    /// <summary>Migrates the state, unless it has kept an attempt for this raise.</summary>
    void OnVersionRaised(int previous, int current, VersionRaise entry);

    /// <inheritdoc cref="Migrations.BeginMigration"/>
    void BeginMigration(MigrationAttempt attempt);

    /// <inheritdoc cref="Migrations.UndoMigration"/>
    void UndoMigration(MigrationAttempt attempt);

    /// <summary>The rules that hold from now on. They change at the same index on all members.</summary>
    void Adopt(LogRules rules);

    /// <summary>The exception that pauses the state machine until the application is upgraded.</summary>
    Exception NeedsUpgrade(string reason);

    void Stop(StopCause cause, string reason);

    /// <inheritdoc cref="Skips.EndPause"/>
    void EndPause(EndPause end);

    /// <summary>The hash of its state and the tables, at the applied index. May throw anything.</summary>
    /// <param name="isAtOnce">Commands wait for it even if the state is large.</param>
    /// <returns>Null if the state was only captured. A <see cref="HashCompleted"/> then follows.</returns>
    HashReport? Hash(bool isAtOnce);

    /// <summary>One batch of entries that fire due timers, without stamps, in a form that the finalized build reads.</summary>
    /// <param name="now">UTC ticks.</param>
    /// <param name="maxId">Timers with a higher ID, which were scheduled later, are left out.</param>
    /// <param name="whyWithheld">Why some due timer has to wait; null if none has.</param>
    List<byte[]> CollectTimers(long now, long maxId, out string? whyWithheld);

    /// <summary>Applies one entry to a state machine that has failed, without any answer.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="wasBegun">It was part of the run that failed, so the client sessions have seen it.</param>
    TrialResult Try(EntryRun entry, bool wasBegun);
}

internal enum StopCause
{
    Diverged,
    Rebuilding,

    /// <summary>Diverged by a command that has thrown on the others. No caller has seen its effect, so the state may be replaced.</summary>
    SkippedCommandKept,

    /// <summary>This member's SQLite cannot apply an entry that is not skipped. The state of any member that is past it will do.</summary>
    SqlNotApplied,

    /// <summary>Diverged where only SQL runs, under different versions of SQLite. The majority's state replaces this one.</summary>
    SqlDiverged,
}
