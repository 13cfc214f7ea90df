using System.Data.Common;
using RaftActors.Databases;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>Asks a PostgreSQL server whether it keeps what it confirms.</summary>
internal static class PostgreSqlCheck
{
    /// <exception cref="DatabaseUnusableException">It cannot be reached, or would lose acknowledged writes in a crash.</exception>
    public static async Task RunAsync(SqlPlugin plugin, CancellationToken cancellationToken)
    {
        if (DatabaseDriver.Connect(plugin) is not { } connection)
        {
            return;
        }

        string where = $"The PostgreSQL server {Describe(plugin.Connection)} ({plugin.Path}.connection-string)";
        await using (connection.ConfigureAwait(false))
        {
            try
            {
                await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
                if (await connection.AskAsync("SHOW fsync", cancellationToken).ConfigureAwait(false) == "off")
                {
                    throw new DatabaseUnusableException($"{where} runs with fsync = off: a crash would lose what a consensus log has acknowledged. Set fsync = on in postgresql.conf and start the server again.");
                }

                if (await connection.AskAsync("SHOW synchronous_commit", cancellationToken).ConfigureAwait(false) == "off")
                {
                    throw new DatabaseUnusableException(
                        $"{where} confirms commits before they are on disk (synchronous_commit = off), although streams request synchronous commits. Take 'synchronous_commit' out of the connection string's Options; "
                        + "a connection pooler in between must pass the option on, or the server's own default must be on.");
                }
            }
            catch (DbException e)
            {
                throw new DatabaseUnusableException($"{where} cannot be used: {StorageTrouble.Say(e)}", e);
            }
        }
    }

    // Without the password.
    private static string Describe(string connection)
    {
        DbConnectionStringBuilder builder = new() { ConnectionString = connection };
        string Value(string key, string other) => builder.TryGetValue(key, out object? value) || builder.TryGetValue(other, out value) ? $"{value}" : "";
        string port = Value("Port", "Port");
        return $"{Value("Host", "Server")}:{(port.Length > 0 ? port : "5432")}, database {Value("Database", "DB")}, user {Value("Username", "User ID")}";
    }
}
