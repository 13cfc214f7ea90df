using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>
/// Checks the databases that will hold journal and snapshots, so that a program can report problems before it starts an actor system. The
/// same check runs automatically when the first stream starts.
/// </summary>
internal static class DatabaseCheck
{
    /// <summary>
    /// Runs the check, which changes nothing. It is skipped unless journal or snapshots are in a SQLite or PostgreSQL database.
    /// </summary>
    /// <param name="config">The actor system's configuration.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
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
