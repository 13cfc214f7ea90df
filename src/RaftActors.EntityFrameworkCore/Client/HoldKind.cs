namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>What a <see cref="LockHold"/> is for.</summary>
internal enum HoldKind
{
    /// <summary>It shares its turn with the node's other transactions.</summary>
    Transaction,

    /// <summary>It has a whole turn, however long that takes.</summary>
    Migration,

    /// <summary>A transaction in the turn of a migration, which stays the holder of that.</summary>
    WithinMigration,

    /// <summary>It has a whole turn for the <see cref="StartupLock"/>.</summary>
    Startup,
}
