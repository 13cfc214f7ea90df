namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The small databases that <c>AddRaftDatabase</c> adds to those of the application. Their names are part of the stored format.
/// </summary>
internal static class OwnDatabases
{
    /// <summary>
    /// The name of the database whose write lock is the <see cref="StartupLock"/>. That lock is in use wherever this database is declared.
    /// </summary>
    public const string Startup = "raft-startup";

    /// <summary>The name of the database that stores the keys of ASP.NET Core's data protection.</summary>
    public const string Keys = "raft-keys";

    /// <summary>True if the name is that of one of the library's own databases, whose use never takes the start-up lock.</summary>
    public static bool Contains(string name) => name is Startup or Keys;
}
