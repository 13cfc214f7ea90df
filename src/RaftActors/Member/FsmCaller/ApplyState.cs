namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>The states of an <see cref="ApplyMode"/>.</summary>
internal enum ApplyState
{
    /// <summary>Normal operation: the state machine holds exactly the effects of the applied entries.</summary>
    Applying,

    /// <summary>A snapshot is being loaded, and replaces the state. No message is delivered meanwhile.</summary>
    Loading,

    /// <summary>A command has thrown and may have half changed the state. The leader decides whether it is skipped.</summary>
    Paused,

    /// <summary>A new object replays the log up to the applied index, to undo a failed command or to verify an earlier replay.</summary>
    Rewinding,

    /// <summary>The application's migration is running, before the entry that raises the version is in the log.</summary>
    Migrating,

    /// <summary>The migration has succeeded. The next entry that changes the state decides whether its result is kept.</summary>
    AwaitingRaise,

    /// <summary>
    /// The result of a migration that ran in advance is kept. The entries up to the one that raises the version are being applied, and that
    /// one will not migrate again.
    /// </summary>
    Raising,

    /// <summary>A new object replays the log up to the applied index, to undo a migration.</summary>
    UndoingMigration,

    /// <summary>A migration cannot be undone in place, so the node has been asked to restart the member.</summary>
    AwaitingRestart,

    /// <summary>Nothing is applied any more, and requests are refused. The node still votes and keeps the log.</summary>
    Failed,
}
