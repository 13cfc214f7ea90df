using System.Runtime.CompilerServices;
using RaftActors.Features.Migrations;
using RaftActors.Features.Skips;
using RaftActors.Internal.Members.Snapshots;
using static RaftActors.Internal.Members.FsmCaller.ApplyState;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// What the apply path is doing, and what that allows. It is immutable: a transition returns the next mode, or throws an
/// <see cref="InvariantViolationException"/> if it is illegal. An ordinary batch makes none. docs/internals/apply-path.md has the diagram.
/// </summary>
/// <remarks>
/// <para>Only in <see cref="Applying"/> may the state be queried, hashed for a status, saved or replaced. Entries are applied there and in
/// <see cref="Raising"/>. Each of the other states takes only the messages that lead out of it, and all others wait in order.</para>
/// <para><see cref="Failed"/> is final, and ignores every transition: any callback can fail in the middle of a step, which then runs to
/// its end. It takes every message, so that no request waits for a state that never returns.</para>
/// </remarks>
internal sealed record ApplyMode
{
    public static readonly ApplyMode Initial = new(Applying);

    private ApplyMode(ApplyState state) => State = state;

    public ApplyState State { get; private init; }

    /// <summary>The command that has thrown. Set exactly in <see cref="Paused"/>.</summary>
    public CommandFailure? Command { get; private init; }

    /// <summary>The open attempt. Set from <see cref="BeginMigration"/> until the attempt is kept or undone, or the mode fails.</summary>
    public MigrationAttempt? Migration { get; private init; }

    /// <summary>The object in memory holds a migration whose raise is not applied. False again once a rewind replaces the object.</summary>
    public bool IsMemoryAhead { get; private init; }

    /// <summary>The first failure. Set exactly in <see cref="Failed"/>.</summary>
    public Exception? Failure { get; private init; }

    public bool MayApply => State is Applying or Raising;

    /// <summary>The state may be queried, hashed or saved.</summary>
    public bool MayRead => State is Applying;

    /// <summary>False if the message has to wait in the mailbox for another mode.</summary>
    public bool Takes(object message) => State switch
    {
        Applying or Failed => true,
        Loading or Migrating or Raising => false,
        _ when message is CompleteStatus or ShutdownStateMachine => true,
        Paused => message is EndPause,
        Rewinding or UndoingMigration => message is ReplayFromSnapshot or ReplayEntries,

        // Entries and snapshots decide about the attempt. They must not overtake each other or a change of role.
        AwaitingRaise => message is ApplyRuns or RestoreSnapshot or RoleNotice or UndoMigration,
        _ => false,
    };

    public ApplyMode BeginLoad() => Move(State is Applying, new(Loading));

    public ApplyMode EndLoad() => Move(State is Loading, Initial);

    public ApplyMode Pause(CommandFailure command) => Move(State is Applying, new(Paused) { Command = command });

    /// <summary>The failed command is skipped, and has left nothing to undo.</summary>
    public ApplyMode Skip() => Move(State is Paused, Initial);

    public ApplyMode BeginRewind() => Move(
        State is Applying or Paused or Rewinding or Migrating or AwaitingRaise or UndoingMigration,
        new(Migration is null ? Rewinding : UndoingMigration) { Migration = Migration });

    public ApplyMode EndRewind() => Move(State is Rewinding or UndoingMigration, Initial);

    public ApplyMode BeginMigration(MigrationAttempt attempt, bool changesMemory) =>
        Move(State is Applying, new(Migrating) { Migration = attempt, IsMemoryAhead = changesMemory });

    public ApplyMode AwaitRaise() => Move(State is Migrating, this with { State = AwaitingRaise });

    public ApplyMode KeepMigration() => Move(State is AwaitingRaise, this with { State = Raising, Migration = null });

    public ApplyMode EndRaise() => Move(State is Raising, Initial);

    /// <summary>The attempt has changed only a store, whose transaction is rolled back.</summary>
    public ApplyMode DiscardMigration() => Move(State is Migrating or AwaitingRaise, Initial);

    public ApplyMode AwaitRestart() => Move(State is Migrating or AwaitingRaise, this with { State = AwaitingRestart });

    public ApplyMode Fail(Exception cause) => Move(isLegal: true, new(Failed) { Failure = cause });

    private ApplyMode Move(bool isLegal, ApplyMode next, [CallerMemberName] string transition = "")
    {
        Invariant.That(isLegal || State is Failed, $"{transition} is not a transition of the apply path in the state {State}.");
        return State is Failed ? this : next;
    }
}
