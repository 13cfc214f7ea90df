namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>The kinds of writer that can hold the database's write lock, through a <see cref="LockHold"/>.</summary>
internal enum HoldKind
{
    /// <summary>An ordinary transaction. The node may keep the write lock after it, for its next transactions.</summary>
    Transaction,

    /// <summary>A migration. It keeps the write lock to itself, across all its transactions, however long that takes.</summary>
    Migration,

    /// <summary>A transaction that runs inside a migration, under that migration's write lock. Its end does not release the lock.</summary>
    WithinMigration,

    /// <summary>
    /// A hold for the <see cref="StartupLock"/>, which lets one node at a time run its start-up code. It keeps the write lock to itself
    /// until it is released.
    /// </summary>
    Startup,
}
