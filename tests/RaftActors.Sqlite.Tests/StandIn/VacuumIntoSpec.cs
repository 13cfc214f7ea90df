using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>An application's own nightly copy is a plain, consistent file on its node.</summary>
public sealed class VacuumIntoSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    [Fact]
    public async Task The_copy_must_have_one_state_and_nothing_of_the_runtime()
    {
        using TemporaryFolder folder = new();
        using DbConnection db = node.OpenEmpty(), writer = node.Open();
        await db.ExecuteAsync("""
            CREATE TABLE debit (id INTEGER PRIMARY KEY AUTOINCREMENT, data); CREATE TABLE credit (n); INSERT INTO credit VALUES (2000);
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) INSERT INTO debit SELECT i, zeroblob(999) FROM n;
            CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO words VALUES ('quick fox'); ANALYZE; PRAGMA user_version = 12
            """);
        string file = Path.Combine(folder.Path, "it's a copy.db");
        await File.WriteAllBytesAsync(file, []);

        Task copying = db.ExecuteAsync("-- nightly\nVACUUM main INTO @file || '';", new { file });
        do
        {
            await writer.ExecuteAsync("INSERT INTO debit (data) VALUES (1); UPDATE credit SET n = n + 1");
        }
        while (!copying.IsCompleted);
        await copying;

        Assert.Equal([file], Directory.GetFileSystemEntries(folder.Path));
        await using SqliteConnection copy = new($"Data Source=\"{file}\";Pooling=False");
        Assert.Equal(
            ("ok", 0, 12, 0, 1, 0),
            await copy.QuerySingleAsync<(string, int, int, int, int, int)>("""
                SELECT integrity_check, n - (SELECT count(*) FROM debit), user_version, application_id, (SELECT count(*) FROM words('fox')),
                    (SELECT count(*) FROM sqlite_schema WHERE name = '_raft')
                FROM pragma_integrity_check, pragma_user_version, pragma_application_id, credit
                """));
    }

    [Fact]
    public void It_must_fail_as_on_a_plain_file()
    {
        using TemporaryFolder folder = new();
        using Twins twins = new(node);
        string taken = Path.Combine(folder.Path, "taken.db");
        twins.Run("CREATE TABLE t (a)");
        twins.Ours.Execute($"VACUUM INTO 'file:{taken}'");

        twins.Run($"""
            !VACUUM INTO '{taken}'
            !VACUUM INTO 5
            VACUUM INTO ':memory:'
            !BEGIN; VACUUM INTO '{taken}2'
            ROLLBACK
            """);

        Assert.StartsWith("error 14 ", Twins.AnswerOf(twins.Ours, $"VACUUM INTO '{Path.Combine(folder.Path, "absent", "x.db")}'"));
        Assert.Equal([taken], Directory.GetFileSystemEntries(folder.Path));
    }
}
