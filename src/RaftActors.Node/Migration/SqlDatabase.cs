using System.Data.Common;
using System.Linq.Expressions;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Journal.Types;
using LinqToDB;
using LinqToDB.Async;
using LinqToDB.Data;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Log.Databases;

namespace RaftActors.Node.Migration;

/// <summary>An open connection with the SQL plugin's own mapping of tables and columns. For one call at a time.</summary>
internal sealed class SqlDatabase(DataConnection connection, SqlDialect dialect, string name) : IAsyncDisposable
{
    public DataConnection Connection => connection;

    public SqlDialect Dialect => dialect;

    public string Name => name;

    /// <summary>True for what a driver or linq2db throws because of the database.</summary>
    public static bool IsFailure(Exception e) => e is DbException or LinqToDBException or System.Net.Sockets.SocketException;

    /// <summary>The size of a value, which the database knows without sending it.</summary>
    [Sql.Function(ProviderName.SqlServer, "DataLength", ServerSideOnly = true)]
    [Sql.Function("Length", ServerSideOnly = true)]
    public static long? SizeOf(byte[] value) => value.Length;

    /// <param name="config">The plugin's section.</param>
    /// <param name="map">Adds the plugin's mapping to the options.</param>
    /// <param name="mayCreate">Whether a missing SQLite file is created.</param>
    public static async Task<SqlDatabase> OpenAsync<T>(
        IProviderConfig<T> config, Func<DataOptions, AkkaPersistenceDataConnectionFactory> map, bool mayCreate)
    {
        SqlDialect dialect = SqlDialect.Of(config.ProviderName);
        string kind = config.ProviderName.Split('.')[0];
        try
        {
            if (!mayCreate)
            {
                dialect.RequireExisting(config.ConnectionString);
            }

            // The plugin's wrapper has no bulk copy, and no plain SQL.
            DataOptions options = dialect.Adjust(new DataOptions().UseConnectionString(dialect.Provider, config.ConnectionString));
            DataConnection connection = (DataConnection)map(options).GetConnection().GetTable<object>().DataContext;
            DbConnection open = await connection.OpenDbConnectionAsync(CancellationToken.None).ConfigureAwait(false);
            if (mayCreate && open is SqliteConnection { DataSource: [_, ..] file } && new FileInfo(file) is { Exists: true, Length: 0 })
            {
                // Opening has created it. A database that existed is the user's.
                SqliteDatabase.Restrict(file);
            }

            return new SqlDatabase(connection, dialect, dialect.NameOf(open));
        }
        catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException)
        {
            // The driver's message may quote a part of the password.
            throw new MigrationException(
                $"The connection string is not valid for {kind}. Check its keywords, and quote values that contain ';'.",
                ExitCode.Configuration);
        }
        catch (Exception e) when (e is not MigrationException)
        {
            throw new MigrationException($"Cannot connect to the {kind} database: {StorageTrouble.Say(e)}", ExitCode.Storage, e);
        }
    }

    /// <summary>The first rows of an ordered query, as many as fit into a page.</summary>
    public static async Task<List<T>> ReadPageAsync<T>(IQueryable<T> rows, Expression<Func<T, long?>> size)
    {
        List<long?> sizes = await rows.Select(size).Take(Pages.MaxItems).ToListAsync().ConfigureAwait(false);
        long room = Pages.MaxBytes;
        int count = sizes.TakeWhile(bytes => (room -= bytes ?? 0) >= 0).Count();

        // When it reads asynchronously, SQL Server's driver parses a large value again for each of its packets.
        return await Task.Run(() => rows.Take(Math.Max(1, count)).ToList()).ConfigureAwait(false);
    }

    public ITable<T> Table<T>()
        where T : class => connection.GetTable<T>();

    /// <summary>Reads no row, but all columns, so that a wrong mapping is reported before anything is changed.</summary>
    public async Task CheckAsync<T>(string settings)
        where T : class
    {
        ITable<T> table = Table<T>();
        try
        {
            await table.Where(static _ => Sql.Expr<bool>("1 = 0")).ToListAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw new MigrationException(
                $"Table {table.TableName} of {name} cannot be read: {e.Message.Split('\n')[0].TrimEnd('.')}. Give --sql with the "
                + $"application's {settings}.",
                ExitCode.Storage,
                e);
        }
    }

    // SQL Server refuses to keep the identity of a table that has none.
    public Task InsertAsync<T>(IReadOnlyCollection<T> rows)
        where T : class => rows.Count == 0
            ? Task.CompletedTask
            : Table<T>().BulkCopyAsync(dialect.Insertion with { KeepIdentity = typeof(T) == typeof(JournalRow) }, rows);

    public async Task InTransactionAsync(Func<Task> work)
    {
        DataConnectionTransaction transaction = await connection.BeginTransactionAsync().ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            await work().ConfigureAwait(false);
            await transaction.CommitAsync().ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
