using System.Data.Common;
using System.Globalization;
using RaftActors.Databases;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>Sets and asks what makes a SQLite file a journal that keeps what it confirms and can be read while it is written.</summary>
internal static class SqliteCheck
{
    private const int Full = 2;

    /// <exception cref="DatabaseUnusableException">It could lose acknowledged writes, or cannot be written.</exception>
    public static async Task RunAsync(SqlPlugin plugin, string file, CancellationToken cancellationToken)
    {
        if (DatabaseDriver.Connect(plugin) is not { } connection)
        {
            return;
        }

        await using (connection.ConfigureAwait(false))
        {
            try
            {
                // SQLite's calls block; they belong on a pool thread.
                await Task.Run(
                    async () =>
                    {
                        await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
                        if (WhyUnsafe(connection.ServerVersion, file) is { } bug)
                        {
                            throw new DatabaseUnusableException($"{bug}.");
                        }

                        // Write-ahead logging is a property of the file: one sync per commit instead of two or three, and readers and the writer do not wait for each other.
                        if (await connection.AskAsync("PRAGMA journal_mode", cancellationToken).ConfigureAwait(false) != "wal")
                        {
                            await connection.AskAsync("PRAGMA journal_mode = WAL", cancellationToken).ConfigureAwait(false);
                        }

                        string level = await connection.AskAsync("PRAGMA synchronous", cancellationToken).ConfigureAwait(false);
                        if (int.Parse(level, CultureInfo.InvariantCulture) < Full)
                        {
                            throw new DatabaseUnusableException(
                                $"The SQLite library in use does not sync commits (PRAGMA synchronous is {level}, not 2 or 3), so a power cut would lose what {file} ({plugin.Path}.connection-string) has acknowledged. "
                                + "Use one that does by default, such as the package SQLitePCLRaw.bundle_e_sqlite3.");
                        }
                    },
                    cancellationToken).ConfigureAwait(false);
            }
            catch (DbException e)
            {
                throw new DatabaseUnusableException($"The SQLite file {file} ({plugin.Path}.connection-string) cannot be used: {StorageTrouble.Say(e)}", e);
            }
        }
    }

    /// <summary>The plugin writes and checkpoints on connections of its own, so only another library avoids the WAL-reset bug.</summary>
    public static string? WhyUnsafe(string version, string file) => Version.TryParse(version, out Version? parsed) && !IsFixed(parsed)
        ? $"SQLite {version} has the WAL-reset bug, which can corrupt {file}. Deploy SQLite 3.51.3 or later, as in "
            + "SQLitePCLRaw.bundle_e_sqlite3 2.1.12 and 3.0.5"
        : null;

    private static bool IsFixed(Version version) =>
        version >= new Version(3, 51, 3) || version is { Minor: 50, Build: >= 7 } or { Minor: 44, Build: >= 6 };
}
