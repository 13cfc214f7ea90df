namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The small databases that <c>AddRaftDatabase</c> adds to those of the application. Their names are part of the stored format.
/// </summary>
internal static class OwnDatabases
{
    /// <summary>Its write lock is the <see cref="StartupLock"/>. That lock is in use wherever this database is declared.</summary>
    public const string Startup = "raft-startup";

    /// <summary>It has the keys of data protection.</summary>
    public const string Keys = "raft-keys";

    public static bool Contains(string name) => name is Startup or Keys;
}
