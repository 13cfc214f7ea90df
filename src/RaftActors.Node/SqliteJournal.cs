using Akka.Configuration;
using Microsoft.Data.Sqlite;
using RaftActors.Databases;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Protocol;

namespace RaftActors.Node;

/// <summary>
/// Looks at the SQLite files of the configured journal and snapshot store before Akka.Persistence opens them, so that a
/// locked, damaged or unwritable file is one clear line and not a failed stream.
/// </summary>
internal static class SqliteJournal
{
    private static readonly string[] Sections = ["akka.persistence.journal.sql", "akka.persistence.snapshot-store.sql"];

    /// <exception cref="DatabaseUnusableException">A file cannot be used; says which and why.</exception>
    public static async Task PrepareAsync(Config config, NodeId node, CancellationToken cancellationToken)
    {
        IEnumerable<SqlPlugin> plugins = Sections.Select(section => SqlPlugin.Find(config, section, defaultKey: "")).OfType<SqlPlugin>();
        foreach (SqlPlugin plugin in plugins.Where(static p => p.IsSqlite).DistinctBy(static p => p.Connection))
        {
            // SQLite's calls block; they belong on a pool thread.
            await Task.Run(() => Prepare(plugin.Path, plugin.Connection, node), cancellationToken).ConfigureAwait(false);
        }
    }

    private static void Prepare(string plugin, string connectionString, NodeId node)
    {
        string file = "";
        try
        {
            SqliteConnectionStringBuilder builder = new(connectionString) { DefaultTimeout = 2, Pooling = false };
            file = builder.DataSource;
            if (file is "" or ":memory:" || builder.Mode == SqliteOpenMode.Memory)
            {
                return;
            }

            file = Path.GetFullPath(file);
            SqliteDatabase.CreateFolderOf(file);
            using SqliteConnection connection = new(builder.ConnectionString);
            connection.Open();
            if (ForeignJournal.Why(node, Writers(connection)) is { } foreign)
            {
                throw new DatabaseUnusableException($"The SQLite file {file} ({plugin}.connection-string) {foreign}.");
            }

            // Write-ahead logging is a property of the file: one fsync per commit instead of two or three, and readers
            // do not stop the writer. synchronous stays FULL, SQLite's default: an acknowledged write survives a power cut.
            using SqliteCommand command = connection.CreateCommand();
            command.CommandText = "PRAGMA journal_mode = WAL; BEGIN IMMEDIATE; SELECT count(*) FROM sqlite_master; COMMIT;";
            command.ExecuteNonQuery();
        }
        catch (SqliteException e)
        {
            string what = e.SqliteErrorCode switch
            {
                5 or 6 => "is locked by another process, which has a write in progress; a journal belongs to one process",
                8 => "cannot be written: file or disk are read-only",
                11 or 26 => "is damaged or not a SQLite database; remove the node's data and add it as a new member, or restore the whole cluster from a backup",
                13 => "cannot grow: the disk is full",
                14 => "cannot be opened",
                _ => "cannot be used",
            };
            throw new DatabaseUnusableException($"The SQLite file {file} ({plugin}.connection-string) {what}: {e.Message}", e);
        }
        catch (ArgumentException e)
        {
            throw new RaftConfigurationException($"{plugin}.connection-string", WithoutSecrets(connectionString), $"{e.Message} Write Data Source=FILE; a name with ';' or '=' needs quotes: \"Data Source='data;1/journal.db'\"", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DatabaseUnusableException($"The SQLite file {file} ({plugin}.connection-string) cannot be used: {e.Message}", e);
        }
    }

    private static string? WithoutSecrets(string connectionString) =>
        connectionString.Contains("password", StringComparison.OrdinalIgnoreCase) ? null : connectionString;

    // Who has events in the file. One look at the index for each of them, however long the journal is.
    private static List<string> Writers(SqliteConnection connection)
    {
        List<string> found = [];
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = "SELECT count(*) FROM pragma_table_info('journal') WHERE name = 'persistence_id'";
        if (command.ExecuteScalar() is not > 0L)
        {
            return found; // New, or with a table mapping of its own.
        }

        command.CommandText = "SELECT min(persistence_id) FROM journal WHERE persistence_id > $last";
        SqliteParameter last = command.Parameters.AddWithValue("$last", "");
        while (command.ExecuteScalar() is string next)
        {
            found.Add(next);
            last.Value = next;
        }

        return found;
    }
}
