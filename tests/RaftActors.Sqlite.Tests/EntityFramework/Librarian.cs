using System.Data.Common;
using System.Globalization;
using Dapper;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.EntityFramework;

internal sealed record Run(string Name, TimeSpan? Delay = null) : ICommand<string>;

internal sealed record Ask(string Name) : IQuery<string>;

/// <summary>The schema, and the rows of each table in the order of their insertion.</summary>
internal sealed record Dump : IQuery<string[]>
{
    public static string[] Of(DbConnection sql) =>
    [
        .. sql.Query<string>(
                "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN ('_raft', '__EFMigrationsLock') ORDER BY name")
            .SelectMany(table => sql.Query($"SELECT * FROM \"{table}\" ORDER BY rowid")
                .Select(row => $"{table}: {string.Join('|', ((IDictionary<string, object?>)row).Values.Select(TextOf))}")),
        .. sql.Query<string>("SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND tbl_name NOT IN ('_raft', '__EFMigrationsLock')")
            .Order(StringComparer.Ordinal),
    ];

    private static string? TextOf(object? value) =>
        value is byte[] bytes ? Convert.ToHexString(bytes) : Convert.ToString(value, CultureInfo.InvariantCulture);
}

internal sealed class Librarian
    : DbContextStateMachine<Library>, IStateMachine<Run>, ITimedApply<Run, string>, IAnswer<Ask, string>, IAnswer<Dump, string[]>
{
    /// <summary>For tests that call the store as the runtime does.</summary>
    public Library Context => Db;

    public DbConnection Sql => Connection;

    public string Apply(Run command, IApplyContext context)
    {
        if (command.Delay is not { } delay)
        {
            return Operations.Run(Db, command.Name);
        }

        context.Schedule(command.Name, new Run(command.Name), delay);
        return "";
    }

    public string Answer(Ask query) => Operations.Run(Db, query.Name);

    public string[] Answer(Dump query) => Dump.Of(Connection);
}
