namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>What a <see cref="LockHold"/> is for.</summary>
internal enum HoldKind
{
    /// <summary>An ordinary transaction. It shares its turn with the node's other transactions.</summary>
    Transaction,

    /// <summary>A migration. It has a whole turn to itself, however long that takes.</summary>
    Migration,

    /// <summary>A transaction that runs inside the turn of a migration. The migration stays the holder of the turn.</summary>
    WithinMigration,

    /// <summary>A hold for the <see cref="StartupLock"/>. It has a whole turn to itself.</summary>
    Startup,
}
