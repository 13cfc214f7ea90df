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
    /// <summary>
    /// The mode of normal operation. A state machine starts in it, and returns to it after a snapshot load, a pause, a rewind or a
    /// migration.
    /// </summary>
    public static readonly ApplyMode Initial = new(Applying);

    private ApplyMode(ApplyState state) => State = state;

    /// <summary>The current state of the apply path.</summary>
    public ApplyState State { get; private init; }

    /// <summary>
    /// The command whose handler has thrown, at which applying waits for the leader's decision. Null except in <see cref="Paused"/>.
    /// </summary>
    public CommandFailure? Command { get; private init; }

    /// <summary>
    /// The application's migration to a new version that is being tried before the entry that raises the version is committed. Set from
    /// <see cref="BeginMigration"/> until its result is kept or undone, or the mode fails; otherwise null.
    /// </summary>
    public MigrationAttempt? Migration { get; private init; }

    /// <summary>
    /// True if a migration has changed the application's object in memory, and the log entry that raises the version is not applied yet.
    /// The object then differs from a replay of the log, and must not be compared with one. False again once that entry is applied, or a
    /// rebuilt object replaces this one.
    /// </summary>
    public bool IsMemoryAhead { get; private init; }

    /// <summary>The first exception that has stopped the state machine. Null except in <see cref="Failed"/>.</summary>
    public Exception? Failure { get; private init; }

    /// <summary>True if committed entries may be applied now.</summary>
    public bool MayApply => State is Applying or Raising;

    /// <summary>True if the state may be queried, hashed or saved, because it holds exactly the effects of the applied entries.</summary>
    public bool MayRead => State is Applying;

    /// <summary>True if this mode accepts a message. Otherwise the mailbox stashes it until the mode changes.</summary>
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

    /// <summary>Returns the mode in which a snapshot is being loaded.</summary>
    public ApplyMode BeginLoad() => Move(State is Applying, new(Loading));

    /// <summary>Returns to normal operation after a snapshot is loaded.</summary>
    public ApplyMode EndLoad() => Move(State is Loading, Initial);

    /// <summary>Returns the mode that waits for the leader's decision about a command that threw.</summary>
    public ApplyMode Pause(CommandFailure command) => Move(State is Applying, new(Paused) { Command = command });

    /// <summary>Returns to normal operation after a pause at a command that threw, if that command has left no changes to undo.</summary>
    public ApplyMode Skip() => Move(State is Paused, Initial);

    /// <summary>Returns the mode in which a new object replays the log, to undo a failed command or the open migration.</summary>
    public ApplyMode BeginRewind() => Move(
        State is Applying or Paused or Rewinding or Migrating or AwaitingRaise or UndoingMigration,
        new(Migration is null ? Rewinding : UndoingMigration) { Migration = Migration });

    /// <summary>
    /// Returns to normal operation after a rewind: a new object of the state machine has replayed the log up to the applied index.
    /// </summary>
    public ApplyMode EndRewind() => Move(State is Rewinding or UndoingMigration, Initial);

    /// <summary>
    /// Returns the mode in which the application's migration runs. <paramref name="changesMemory"/> is true if it changes the object in
    /// memory.
    /// </summary>
    public ApplyMode BeginMigration(MigrationAttempt attempt, bool changesMemory) =>
        Move(State is Applying, new(Migrating) { Migration = attempt, IsMemoryAhead = changesMemory });

    /// <summary>Returns the mode in which a successful migration waits for the log entry that raises the version.</summary>
    public ApplyMode AwaitRaise() => Move(State is Migrating, this with { State = AwaitingRaise });

    /// <summary>
    /// Returns the mode in which the result of a migration that ran in advance is kept, because the entry that raises the version is
    /// committed. The entries up to that one are applied next.
    /// </summary>
    public ApplyMode KeepMigration() => Move(State is AwaitingRaise, this with { State = Raising, Migration = null });

    /// <summary>
    /// Returns to normal operation once the entry that raises the version is applied, after a migration that ran in advance and was kept.
    /// </summary>
    public ApplyMode EndRaise() => Move(State is Raising, Initial);

    /// <summary>Returns to normal operation without the migration. It has changed only a store, whose transaction is rolled back.</summary>
    public ApplyMode DiscardMigration() => Move(State is Migrating or AwaitingRaise, Initial);

    /// <summary>Returns the mode that waits for a restart of the member, because the migration cannot be undone in place.</summary>
    public ApplyMode AwaitRestart() => Move(State is Migrating or AwaitingRaise, this with { State = AwaitingRestart });

    /// <summary>Returns the final mode, in which nothing is applied. An earlier failure is kept.</summary>
    public ApplyMode Fail(Exception cause) => Move(isLegal: true, new(Failed) { Failure = cause });

    /// <summary>
    /// Checks a transition, and returns the next mode. An illegal one throws, except in the failed mode, which ignores all transitions.
    /// </summary>
    private ApplyMode Move(bool isLegal, ApplyMode next, [CallerMemberName] string transition = "")
    {
        Invariant.That(isLegal || State is Failed, $"{transition} is not a transition of the apply path in the state {State}.");
        return State is Failed ? this : next;
    }
}
