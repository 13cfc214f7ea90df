using System.ComponentModel;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Databases;

namespace RaftActors.Databases;

/// <summary>
/// Looks at the databases in which streams will keep journal and snapshots, for a program that wants to say what is wrong before it starts an actor system. Streams look by themselves too, when the first one starts.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DatabaseCheck
{
    /// <summary>Changes nothing. Does nothing where journal and snapshots are in no SQLite or PostgreSQL database.</summary>
    /// <param name="config">The actor system's configuration.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="DatabaseInUseException">A SQLite file belongs to another process.</exception>
    /// <exception cref="DatabaseUnusableException">A server cannot be reached, or would lose acknowledged writes in a crash.</exception>
    public static async Task RunAsync(Config config, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(config);
        RaftSettings settings = new(config);
        SqlPlugin?[] plugins =
        [
            SqlPlugin.Find(config, settings.JournalPlugin, SqlPlugin.JournalKey),
            SqlPlugin.Find(config, settings.SnapshotPlugin, SqlPlugin.SnapshotStoreKey),
        ];
        foreach (SqlPlugin plugin in plugins.OfType<SqlPlugin>().DistinctBy(p => p.Connection))
        {
            if (plugin.IsPostgreSql)
            {
                await PostgreSqlCheck.RunAsync(plugin, cancellationToken).ConfigureAwait(false);
            }
            else if (SqliteDatabase.FileOf(plugin.Connection) is { } file && Directory.Exists(Path.GetDirectoryName(file)))
            {
                SqliteFileLock.Take(file).Dispose();
            }
        }
    }
}
