using System.Data.Common;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>The ADO.NET drivers that an application brings for Akka.Persistence.Sql. This library depends on none of them, so they are found by name, as plugins are.</summary>
internal static class DatabaseDriver
{
    /// <summary>A connection that is not open yet; null when the application has no such driver, which the plugin will then say.</summary>
    public static DbConnection? Connect(SqlPlugin plugin)
    {
        string name = plugin.IsPostgreSql ? "Npgsql.NpgsqlConnection, Npgsql"
            : plugin.Provider.Equals("SQLite.MS", StringComparison.OrdinalIgnoreCase) ? "Microsoft.Data.Sqlite.SqliteConnection, Microsoft.Data.Sqlite"
            : "System.Data.SQLite.SQLiteConnection, System.Data.SQLite";
        if (Type.GetType(name, throwOnError: false) is not { } type)
        {
            return null;
        }

        DbConnection connection = (DbConnection)Activator.CreateInstance(type)!;
        connection.ConnectionString = plugin.StreamsConnection;
        return connection;
    }

    public static async Task<string> AskAsync(this DbConnection connection, string question, CancellationToken cancellationToken)
    {
        DbCommand command = connection.CreateCommand();
        await using (command.ConfigureAwait(false))
        {
            command.CommandText = question;
            return $"{await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false)}";
        }
    }
}
