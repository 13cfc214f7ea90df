using System.Data.Common;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>Lists what a journal holds, for the journals that belong to one node: the write-ahead log and SQLite files.</summary>
/// <param name="Place">The full path of the folder or file.</param>
/// <param name="ReadAsync">Reads the persistence ids that have events.</param>
internal sealed record JournalInventory(string Place, Func<Task<string[]>> ReadAsync)
{
    // The plugin has no public messages of its own, so the request is a string: see WalJournal.ListPersistenceIds.
    private const string WalRequest = "list-persistence-ids";
    private const string WalClass = "RaftActors.Journal.WalJournal";

    /// <summary>Null for a journal that nodes may share, or whose contents cannot be listed.</summary>
    public static JournalInventory? Of(ActorSystem system, RaftSettings settings)
    {
        Config config = system.Settings.Config;
        if (FindPlace(config, settings) is not var (_, path))
        {
            return null;
        }

        return SqlPlugin.Find(config, settings.JournalPlugin, SqlPlugin.JournalKey) is { } sqlite
            ? new(SqliteDatabase.FileOf(sqlite.Connection)!, () => Task.Run(() => ReadSqliteAsync(sqlite)))
            : new(Path.GetFullPath(path), () => ReadWalAsync(system, LogStores.JournalOf(config)));
    }

    /// <summary>The folder or file of such a journal, which may be relative, and the setting that names it. Null for any other.</summary>
    public static (string Key, string Path)? FindPlace(Config config, RaftSettings settings)
    {
        if (SqlPlugin.Find(config, settings.JournalPlugin, SqlPlugin.JournalKey) is { IsSqlite: true } sqlite)
        {
            return SqliteDatabase.ConfiguredFileOf(sqlite.Connection) is { } file ? ($"{sqlite.Path}.connection-string", file) : null;
        }

        string plugin = LogStores.JournalOf(config);
        string key = $"{plugin}.directory";
        return IsWal(config, plugin) && config.GetString(key, null) is { Length: > 0 } directory ? (key, directory) : null;
    }

    public static bool IsWal(Config config, string plugin) =>
        plugin.Length > 0 && config.GetString($"{plugin}.class", null)?.Split(',')[0].Trim() == WalClass;

    private static async Task<string[]> ReadWalAsync(ActorSystem system, string plugin)
    {
        // Opening a long log takes any time. A plugin that stops instead fails the stream's own start, with the reason.
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(plugin);
        using CancellationTokenSource done = new();
        Task<string[]> answer = journal.Ask<string[]>(WalRequest, Timeout.InfiniteTimeSpan, done.Token);
        await Task.WhenAny(answer, journal.WatchAsync(done.Token), system.WhenTerminated).ConfigureAwait(false);
        await done.CancelAsync().ConfigureAwait(false);
        return answer.IsCompletedSuccessfully ? await answer.ConfigureAwait(false) : [];
    }

    private static async Task<string[]> ReadSqliteAsync(SqlPlugin plugin)
    {
        if (DatabaseDriver.Connect(plugin) is not { } connection)
        {
            return [];
        }

        // One index lookup for each id, however long the journal is. The plugin keeps the last deleted event, marked as deleted.
        const string Ids = """
            WITH RECURSIVE ids(id) AS (
              SELECT min(persistence_id) FROM journal
              UNION ALL SELECT (SELECT min(persistence_id) FROM journal WHERE persistence_id > id) FROM ids WHERE id IS NOT NULL)
            SELECT group_concat(id, char(10)) FROM ids WHERE EXISTS (SELECT 1 FROM journal WHERE persistence_id = id AND NOT deleted)
            """;
        const string HasTable = "SELECT count(*) FROM pragma_table_info('journal') WHERE name IN ('persistence_id', 'deleted')";
        await using (connection.ConfigureAwait(false))
        {
            try
            {
                await connection.OpenAsync(CancellationToken.None).ConfigureAwait(false);
                string ids = await connection.AskAsync(HasTable, CancellationToken.None).ConfigureAwait(false) is "2"
                    ? await connection.AskAsync(Ids, CancellationToken.None).ConfigureAwait(false)
                    : string.Empty;
                return ids.Split('\n', StringSplitOptions.RemoveEmptyEntries);
            }
            catch (DbException e)
            {
                throw new DatabaseUnusableException(
                    $"The database of {plugin.Path}.connection-string cannot be read: {StorageTrouble.Say(e)}", e);
            }
        }
    }
}
