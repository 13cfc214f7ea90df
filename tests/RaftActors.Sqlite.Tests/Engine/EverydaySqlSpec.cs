using System.Data;
using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Ordinary schemas and migrations give what plain SQLite gives, and leave a store that can be copied.</summary>
[Trait("Tier", "Quick")]
public sealed class EverydaySqlSpec
{
    private const string Row = "INSERT INTO t (id, v) VALUES (1, 'a'), (2, 'b')";
    private const string Filled = $"!CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT); {Row}";
    private const string Change = "UPDATE t SET v = v || '!' WHERE id = 1; INSERT INTO t (id, v) VALUES (3, 'c'); SELECT * FROM t";
    private const string Defaults = "!ALTER TABLE t ADD x DEFAULT 'new'; ALTER TABLE old ADD x DEFAULT 'new'";

    /// <summary>A step that starts with an exclamation mark is a version raise.</summary>
    [Theory]
    [InlineData(Filled, "!ALTER TABLE t ADD n INTEGER NOT NULL DEFAULT 0 CHECK (n >= 0)", Change)]
    [InlineData(Filled, "!ALTER TABLE t ADD n AS (length(v)) NOT NULL", Change)]
    [InlineData($"!CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT) STRICT; {Row}", "!ALTER TABLE t ADD n REAL DEFAULT 1", Change)]
    [InlineData(Filled, "!ALTER TABLE t ADD city TEXT AS (v ->> 'city')", "SELECT v FROM t")]
    [InlineData(Filled, "!CREATE TABLE old (id INTEGER PRIMARY KEY, v TEXT)", Defaults, "INSERT INTO old SELECT * FROM t", Change)]
    [InlineData(
        $"!CREATE TABLE t (id PRIMARY KEY, v) WITHOUT ROWID; CREATE TABLE old (id PRIMARY KEY, v) WITHOUT ROWID; {Row}",
        $"{Defaults}; INSERT INTO old SELECT * FROM t",
        "DELETE FROM old; INSERT INTO old SELECT * FROM t; DELETE FROM old WHERE id = 1; SELECT * FROM old")]
    [InlineData(Filled, "!ALTER TABLE t ADD a BOOLEAN NOT NULL DEFAULT FALSE; ALTER TABLE t ADD b DEFAULT TRUE", Change, "DELETE FROM t")]
    [InlineData(Filled, "!ALTER TABLE t ADD a DEFAULT NULL; ALTER TABLE t ADD b DEFAULT -1.5; ALTER TABLE t ADD c DEFAULT x''", Change)]
    [InlineData(Filled, "!ALTER TABLE t ADD a DECIMAL DEFAULT '1.0'; ALTER TABLE t ADD b TEXT DEFAULT 0.0", Change, "DELETE FROM t")]
    [InlineData(Filled, "!ALTER TABLE t ADD a REAL DEFAULT 0; ALTER TABLE t ADD b TEXT DEFAULT 5; CREATE INDEX i ON t (a, b)", Change)]
    [InlineData(Filled, "!ALTER TABLE t ADD p REFERENCES t; ALTER TABLE t RENAME id TO old; ALTER TABLE t RENAME old TO id", Change)]
    [InlineData(Filled, "!ALTER TABLE t ALTER v SET NOT NULL; ALTER TABLE t ADD CONSTRAINT c CHECK (v <> '')", Change)]
    [InlineData($"!CREATE TABLE t (id INTEGER PRIMARY KEY, v, CHECK (CURRENT_DATE NOT NULL)); {Row}", Change)]
    [InlineData(Filled, "!CREATE UNIQUE INDEX i ON t (lower(v) COLLATE NOCASE DESC) WHERE id > 1; REINDEX", Change)]
    [InlineData(
        Filled,
        "!CREATE VIEW w AS SELECT * FROM t; CREATE TRIGGER i INSTEAD OF INSERT ON w BEGIN INSERT INTO t (v) VALUES (new.v); END",
        "INSERT INTO w (v) SELECT value FROM json_each('[1, \"x\"]') ORDER BY key; SELECT json_group_array(v ORDER BY id) FROM w")]
    [InlineData(
        Filled,
        "WITH RECURSIVE n (i) AS (VALUES (1) UNION SELECT i + 1 FROM n WHERE i < 4) INSERT INTO t SELECT i, jsonb_array(i) FROM n "
        + "WHERE true ON CONFLICT (id) DO UPDATE SET v = 'twice' RETURNING id, hex(v)",
        "UPDATE t SET v = r.n FROM (SELECT id, rank() OVER (ORDER BY id DESC) n FROM t) r WHERE r.id = t.id; SELECT * FROM t")]
    [InlineData(
        Filled,
        "!CREATE VIRTUAL TABLE f USING fts5 (v, content = t, content_rowid = id); INSERT INTO f (f) VALUES ('rebuild')",
        "INSERT INTO f (f) VALUES ('optimize'); SELECT highlight(f, 0, '[', ']') FROM f ('a')",
        "!ALTER TABLE f RENAME TO g; DROP TABLE g")]
    [InlineData("!CREATE TABLE \"2024\" (\"a \"\"b\" INTEGER PRIMARY KEY AUTOINCREMENT, größe)", "INSERT INTO \"2024\" DEFAULT VALUES")]
    public async Task Steps_must_give_the_rows_of_plain_SQLite_and_a_sound_copy(params string[] steps)
    {
        using SqliteConnection reference = new("Data Source=:memory:");
        await reference.OpenAsync();
        using TestStore store = new(), receiver = new();
        foreach (string step in steps)
        {
            string sql = step.TrimStart('!');
            List<object> expected = Values(reference, sql);
            store.Batch(() => Assert.Null(step == sql ? store.Command(Compare) : store.Raise(Compare)));
            await store.ExportAsync();

            void Compare() => Assert.Equal(expected, Values(store.Sql, sql));
        }

        await receiver.ImportAsync(await store.ExportAsync());
        Assert.Equal(store.Engine.Digest, receiver.Engine.Digest);
    }

    [Fact]
    public void New_column_must_be_checked_against_the_existing_rows()
    {
        using TestStore store = new(Filled[1..]);
        store.Batch(() => Assert.Contains(
            "CHECK constraint failed",
            store.Raise(() => store.Sql.Execute("ALTER TABLE t ADD n DEFAULT 0 CHECK (n > 0)")),
            StringComparison.Ordinal));
    }

    private static List<object> Values(DbConnection connection, string sql)
    {
        List<object> values = [];
        using IDataReader reader = connection.ExecuteReader(sql);
        do
        {
            while (reader.Read())
            {
                values.AddRange(Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue));
            }
        }
        while (reader.NextResult());

        return values;
    }
}
