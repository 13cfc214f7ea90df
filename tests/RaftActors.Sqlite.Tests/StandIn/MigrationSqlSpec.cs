using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Migrations with SQL of their own, beside a plain file; and what <c>EnsureDeleted</c> leaves.</summary>
public sealed class MigrationSqlSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    // A command that begins with this is added with suppressTransaction.
    private const string Outside = "/* outside */";

    private static readonly AsyncLocal<string[]> Commands = new();

    [Theory]
    [InlineData("1:1 2:2", Outside + "PRAGMA foreign_keys = 0", "DELETE FROM Owners", Outside + "PRAGMA foreign_keys = 1")]
    [InlineData("1:1 2:9", Outside + "PRAGMA foreign_keys = 0; UPDATE Pets SET Owner = 9 WHERE Id = 2; PRAGMA foreign_keys = 1")]
    [InlineData("2:2", Outside + "BEGIN; DELETE FROM Owners WHERE Id = 1; COMMIT")]
    [InlineData("1:1 2:2", Outside + "BEGIN; DELETE FROM Owners; ROLLBACK")]
    [InlineData("1:1 2:2", "COMMIT; PRAGMA foreign_keys = OFF; BEGIN; DELETE FROM Owners; COMMIT; PRAGMA foreign_keys = ON; BEGIN")]
    [InlineData("2:2", "CREATE TEMP TABLE Kept AS SELECT 2, 2", "DELETE FROM Pets", "INSERT INTO Pets SELECT * FROM Kept")]
    public async Task Migration_must_leave_the_rows_of_a_plain_file(string pets, params string[] commands)
    {
        Commands.Value = commands;
        await using DbConnection plain = DatabaseNode.OpenPlain();
        await using DbConnection replicated = node.OpenEmpty();
        foreach (DbContextOptionsBuilder options in new[] { new DbContextOptionsBuilder().UseSqlite(plain), OptionsOf(replicated) })
        {
            await using Shelter shelter = new(options.Options);

            await shelter.Database.MigrateAsync();

            Assert.Equal(pets, await shelter.PetsAsync());
            Assert.Empty(await shelter.Database.GetPendingMigrationsAsync());
            await Assert.ThrowsAsync<SqliteException>(() => shelter.Database.ExecuteSqlRawAsync("INSERT INTO Pets VALUES (7, 7)"));
        }
    }

    [Fact]
    public async Task Migration_that_fails_outside_of_its_transaction_must_leave_nothing_and_a_usable_connection()
    {
        Commands.Value = [Outside + "PRAGMA foreign_keys = 0; BEGIN; DELETE FROM Pets; COMMIT", Outside + "DELETE FROM Missing"];
        await using DbConnection connection = node.OpenEmpty();
        await using Shelter shelter = new(OptionsOf(connection).Options);

        Assert.Throws<SqliteException>(shelter.Database.Migrate);

        Assert.Equal("1:1 2:2", await shelter.PetsAsync());
        await shelter.Database.ExecuteSqlRawAsync("BEGIN; DELETE FROM Owners WHERE Id = 1; COMMIT");
        Assert.Equal("2:2", await shelter.PetsAsync());
    }

    [Theory]
    [InlineData("PRAGMA user_version = 3")]
    [InlineData("PRAGMA application_id = 4")]
    [InlineData("PRAGMA user_version = 3; PRAGMA application_id = 4; CREATE TABLE t (a); CREATE VIEW v AS SELECT * FROM t")]
    public async Task EnsureDeleted_must_leave_what_a_new_file_has(string sql)
    {
        await using DbConnection connection = node.OpenEmpty();
        await using Shelter shelter = new(OptionsOf(connection).Options);
        connection.CreateFunction("twice", (long value) => 2 * value);
        await shelter.Database.ExecuteSqlRawAsync(sql);

        Assert.True(await shelter.Database.EnsureDeletedAsync());

        Assert.Equal([0], shelter.Database.SqlQueryRaw<int>("PRAGMA user_version").ToList());
        Assert.Equal([0], shelter.Database.SqlQueryRaw<int>("PRAGMA application_id").ToList());
        Assert.False(await shelter.Database.EnsureDeletedAsync());
    }

    private DbContextOptionsBuilder OptionsOf(DbConnection replicated) => node.Options().UseRaft(DatabaseNode.Name).UseSqlite(replicated);

    private sealed class Shelter(DbContextOptions options) : DbContext(options)
    {
        public Task<string> PetsAsync() =>
            Database.SqlQueryRaw<string>("SELECT group_concat(Id || ':' || Owner, ' ') AS Value FROM Pets").SingleAsync();
    }

    [DbContext(typeof(Shelter))]
    [Migration("20270101000001_Create")]
    private sealed class Create : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder) => migrationBuilder.Sql("""
            CREATE TABLE Owners (Id INTEGER PRIMARY KEY);
            CREATE TABLE Pets (Id INTEGER PRIMARY KEY, Owner INTEGER REFERENCES Owners ON DELETE CASCADE);
            INSERT INTO Owners VALUES (1), (2);
            INSERT INTO Pets VALUES (1, 1), (2, 2);
            """);
    }

    [DbContext(typeof(Shelter))]
    [Migration("20270101000002_Change")]
    private sealed class Change : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            foreach (string sql in Commands.Value!)
            {
                migrationBuilder.Sql(sql, suppressTransaction: sql.StartsWith(Outside, StringComparison.Ordinal));
            }
        }
    }
}
