using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.StandIn;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>A context does on a replicated database, which has its own SQL functions and readers, what it does on plain SQLite.</summary>
public sealed partial class LinqSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    [Fact]
    public void Results_and_rows_must_be_those_of_plain_SQLite()
    {
        using SqliteConnection memory = new("Data Source=:memory:");
        memory.Open();
        DbContextOptions plain = new DbContextOptionsBuilder().UseSqlite(memory).Options;
        DbContextOptions replicated = node.Options().UseRaft(DatabaseNode.Name).Options;
        Create(plain);
        Create(replicated);
        using DbConnection ours = node.Open();
        List<string> refused = [];

        foreach (string name in Operations.Writes.Keys.Concat(Operations.Reads.Keys))
        {
            Assert.Equal((name, Run(plain, name)), (name, Run(replicated, name)));
            Assert.Equal(RowsOf(memory), RowsOf(ours));
        }

        Assert.Equal(["duplicate", "check", "foreign key", "conflict", "overflow"], refused.Distinct());

        string Run(DbContextOptions options, string name)
        {
            using Library db = new(options);
            try
            {
                return Operations.Run(db, name);
            }
            catch (Exception e) when (e is DbUpdateException or SqliteException)
            {
                refused.Add(name);
                return e.InnerException?.Message ?? "refused";
            }
        }
    }

    private static void Create(DbContextOptions options)
    {
        using Library db = new(options);
        Assert.True(db.Database.EnsureCreated());
    }

    /// <summary>The rows of all tables, with an asterisk for each generated value.</summary>
    private static IEnumerable<string> RowsOf(DbConnection db) => db
        .Query<string>("SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> '_raft'")
        .SelectMany(table => db.Query($"SELECT * FROM \"{table}\"")
            .Select(row => $"{table}: {string.Join('|', ((IDictionary<string, object?>)row).Values.Select(TextOf))}"))
        .Select(row => Generated().Replace(row, "*"))
        .Order(StringComparer.Ordinal);

    private static string? TextOf(object? value) =>
        value is byte[] bytes ? Convert.ToHexString(bytes) : Convert.ToString(value, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"[0-9a-fA-F-]{32,36}|(?<=^Loans.*)\d{4}-\d\d-\d\d [\d:]{8}$")]
    private static partial Regex Generated();
}
