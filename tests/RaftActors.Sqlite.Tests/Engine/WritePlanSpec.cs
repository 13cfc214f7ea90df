using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Plans;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Which writes go straight to the log. A version of SQLite whose bytecode we misread fails here.</summary>
[Trait("Tier", "Quick")]
public sealed class WritePlanSpec
{
    private const string Schema = """
        CREATE TABLE blogs (
            id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE CHECK (name LIKE '_%'), json TEXT, score REAL, visits INTEGER,
            at TEXT DEFAULT CURRENT_TIMESTAMP);
        CREATE TABLE posts (id TEXT PRIMARY KEY, blog INTEGER REFERENCES blogs ON DELETE CASCADE, text TEXT);
        CREATE INDEX by_blog ON posts (blog);
        CREATE TABLE prices (id INTEGER PRIMARY KEY, amount decimal(18,2), label TEXT);
        CREATE VIRTUAL TABLE search USING fts5(text);
        """;

    private const string RowVersions = """
        CREATE TRIGGER inserted AFTER INSERT ON prices BEGIN UPDATE prices SET label = randomblob(8) WHERE rowid = new.rowid; END;
        CREATE TRIGGER updated AFTER UPDATE ON prices BEGIN UPDATE prices SET label = randomblob(8) WHERE rowid = new.rowid; END;
        CREATE TRIGGER audited AFTER UPDATE ON prices BEGIN INSERT INTO blogs (visits) VALUES (old.id); END
        """;

    private const string AfterUpdate = "CREATE TRIGGER t AFTER UPDATE ON posts BEGIN ";

    [Theory]
    [InlineData("INSERT INTO blogs (name, score, visits) VALUES (@text, @real, @int) RETURNING id, at")]
    [InlineData("INSERT INTO blogs (name) VALUES (@text); SELECT id FROM blogs WHERE changes() = 1 AND rowid = last_insert_rowid()")]
    [InlineData("-- tagged\nINSERT INTO posts VALUES ('a', 1, @text), ('b', 1, @text)")]
    [InlineData("INSERT INTO blogs (name) VALUES (@text) ON CONFLICT (name) DO UPDATE SET visits = visits + 1")]
    [InlineData("UPDATE blogs AS b SET visits = b.visits + 1, score = score * @real WHERE b.id = @int AND name = @text RETURNING 1")]
    [InlineData("UPDATE blogs SET json = json_set(json, '$.a', @text), score = @real WHERE id = @int RETURNING 1")]
    [InlineData("UPDATE blogs SET at = rtrim(rtrim(strftime('%Y-%m-%d %H:%M:%f', 'now'), '0'), '.') WHERE name = @text")]
    [InlineData("UPDATE prices SET amount = ef_add(amount, '1.5'), label = @text WHERE id = @int")]
    [InlineData("UPDATE posts SET text = text || '!' WHERE blog = @int")]
    [InlineData("DELETE FROM blogs WHERE id = @int RETURNING 1")]
    [InlineData("DELETE FROM posts WHERE id IN ('a', 'b', @text)")]
    [InlineData("UPDATE posts SET text = @text WHERE id = 'a'", AfterUpdate + "UPDATE search SET text = new.text WHERE rowid = 1; END")]
    [InlineData("UPDATE prices SET label = label || '!' WHERE id = @int RETURNING amount")]
    [InlineData("UPDATE prices SET amount = @real WHERE id = @int AND amount = @real AND label = @text RETURNING 1")]
    [InlineData("INSERT INTO u VALUES (@real, @text)", "CREATE TABLE u (r REAL, a TEXT, x REAL AS (r * 2), y TEXT AS (a || ' ' || a))")]
    [InlineData("INSERT INTO u VALUES (@text)", "CREATE TABLE u (a TEXT CHECK (instr(a, '@') AND replace(a, ' ', '') GLOB '*.*'))")]
    [InlineData("UPDATE blogs SET json = @text WHERE name = @text; DELETE FROM posts WHERE id = @text; DELETE FROM posts WHERE blog = 1")]
    [InlineData(
        "DELETE FROM blogs WHERE id = @int",
        "CREATE TRIGGER t AFTER DELETE ON posts BEGIN INSERT INTO prices (label) VALUES (old.text); END")]
    [InlineData("UPDATE blogs SET score = score * 0.25 + 0.0 - 1.5e10 WHERE id = 1")]
    public void A_write_by_key_must_be_portable(string sql, string more = "") => Assert.Equal(WriteKind.Portable, KindOf(sql, more));

    [Theory]
    [InlineData("UPDATE posts SET text = @text WHERE id = 'a'", AfterUpdate + "UPDATE blogs SET json = randomblob(8) WHERE id = 1; END")]
    [InlineData("UPDATE prices SET amount = @int WHERE id = @int; SELECT label FROM prices WHERE changes() = 1 AND id = @int", RowVersions)]
    [InlineData("INSERT INTO prices (amount) VALUES (@int) RETURNING id", RowVersions)]
    [InlineData("INSERT INTO u (a) VALUES (@int)", "CREATE TABLE u (a, r DEFAULT (random()))")]
    public void One_that_may_draw_random_numbers_must_be_portable_with_a_seed(string sql, string more) =>
        Assert.Equal(WriteKind.PortableWithSeed, KindOf(sql, more));

    [Theory]
    [InlineData("INSERT OR ROLLBACK INTO blogs (name) VALUES (@text)")]
    [InlineData("INSERT OR ROLLBACK INTO search (rowid, text) VALUES (1, @text)")]
    [InlineData("INSERT INTO u VALUES (@text)", "CREATE TABLE u (a NOT NULL ON CONFLICT ROLLBACK)")]
    [InlineData("UPDATE posts SET text = '' WHERE id = 'a'", AfterUpdate + "SELECT RAISE(ROLLBACK, 'no') WHERE new.blog = 1; END")]
    public void A_write_that_may_roll_back_must_not_go_straight_to_the_log(string sql, string more = "") =>
        Assert.Equal(WriteKind.NeedsDraft, KindOf(sql, more));

    [Theory]
    [InlineData("UPDATE blogs SET json = json_set(json, '$.a', @real) WHERE id = 1")]
    [InlineData("UPDATE blogs SET json = json_object('score', score) WHERE id = 1")]
    [InlineData("UPDATE blogs SET name = 'at ' || score WHERE id = 1")]
    [InlineData("UPDATE blogs SET visits = length(CAST(score AS TEXT)) WHERE id = 1")]
    [InlineData("UPDATE posts SET text = text / 3 WHERE id = 'a'")]
    [InlineData("UPDATE prices SET label = amount || ' EUR' WHERE id = 1")]
    [InlineData("INSERT INTO posts (id, text) VALUES ('a', @real)")]
    [InlineData("UPDATE posts SET text = '' WHERE id = 'a'", AfterUpdate + "UPDATE blogs SET json = score WHERE id = 1; END")]
    [InlineData("INSERT INTO strict VALUES (1, @real)", "CREATE TABLE strict (id INTEGER, text TEXT) STRICT")]
    [InlineData("UPDATE prices SET label = amount WHERE id = 1")]
    [InlineData("INSERT INTO search SELECT 'x' || a FROM u WHERE id = 1", "CREATE TABLE u (a, id INT PRIMARY KEY) WITHOUT ROWID")]
    [InlineData("DELETE FROM posts WHERE id = 'a' AND text = @real")]
    [InlineData(
        "INSERT INTO prices (amount) VALUES (@real)",
        "CREATE TRIGGER t AFTER INSERT ON prices BEGIN UPDATE posts SET text = new.amount WHERE id = 'a'; END")]
    [InlineData("INSERT INTO prices (label) VALUES (@real), (@text) RETURNING id")]
    [InlineData("INSERT INTO blogs (name) SELECT score FROM blogs WHERE id = 1")]
    [InlineData("UPDATE prices SET label = score FROM blogs WHERE blogs.id = 1 AND prices.id = 1")]
    [InlineData("UPDATE blogs SET json = CASE WHEN visits THEN score ELSE name END WHERE id = 1")]
    [InlineData("UPDATE blogs SET json = coalesce(score, name) WHERE id = 1")]
    [InlineData("UPDATE blogs SET json = score % 7 WHERE id = 1")]
    [InlineData("UPDATE blogs SET score = 1e-300 WHERE id = 1")]
    public void The_text_of_a_REAL_must_depend_on_the_library(string sql, string more = "") =>
        Assert.Equal(WriteKind.NeedsDraft, KindOf(sql, more));

    [Theory]
    [InlineData("UPDATE posts SET text = ''")]
    [InlineData("DELETE FROM posts WHERE blog BETWEEN 1 AND @int")]
    [InlineData("DELETE FROM posts WHERE id = 'a' AND text REGEXP @text")]
    [InlineData("DELETE FROM posts WHERE id = 'a' AND text LIKE @text")]
    [InlineData("DELETE FROM posts WHERE id = 'a'; DELETE FROM blogs")]
    [InlineData("DELETE FROM posts WHERE id = (SELECT id FROM posts WHERE blog = 1 LIMIT 1)")]
    [InlineData("UPDATE blogs SET visits = (WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n) WHERE id = 1")]
    [InlineData("INSERT INTO search SELECT a.text FROM posts a, posts b WHERE a.blog = 1 AND b.blog = 1")]
    [InlineData("INSERT INTO search SELECT value FROM json_each(@text)")]
    [InlineData("INSERT INTO search SELECT i FROM v", "CREATE VIEW v AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT i FROM n")]
    [InlineData("INSERT INTO notes VALUES (@text)", "CREATE TABLE notes (text CHECK (text REGEXP 'a'))")]
    [InlineData("UPDATE posts SET text = '' WHERE id = 'a'", AfterUpdate + "UPDATE blogs SET visits = 0; END")]
    [InlineData("UPDATE posts SET text = '' WHERE blog = 1", AfterUpdate + "SELECT count(*) FROM posts WHERE blog = 1; END")]
    [InlineData("UPDATE posts SET text = trim(text, @text) WHERE id = 'a'")]
    [InlineData("UPDATE posts SET text = length(randomblob(20000000)) WHERE blog = 1")]
    [InlineData("UPDATE posts SET text = '' WHERE id = 'a'", AfterUpdate + "DELETE FROM posts WHERE blog = 1 AND text = 'x'; END")]
    [InlineData("UPDATE posts SET text = '' WHERE blog = 1; UPDATE posts SET text = '' WHERE blog = 1")]
    [InlineData(
        "UPDATE posts SET text = '' WHERE id = 'a'",
        AfterUpdate + "INSERT INTO prices (amount) VALUES (1), (2); END;"
        + "CREATE TRIGGER u AFTER INSERT ON prices BEGIN INSERT INTO blogs (visits) VALUES (1), (2); END")]
    [InlineData("INSERT INTO u VALUES (@text, @text)", "CREATE TABLE u (a TEXT, b TEXT, CHECK (instr(a, b) = 0))")]
    [InlineData("INSERT INTO u VALUES (@text, @text)", "CREATE TABLE u (a TEXT, b TEXT, CHECK ('x' NOT LIKE b))")]
    [InlineData("INSERT INTO u VALUES (@text, @text)", "CREATE TABLE u (a TEXT, b TEXT, c TEXT AS (replace(a, 'x', b)) STORED)")]
    public void Any_other_write_must_have_an_unknown_cost(string sql, string more = "") =>
        Assert.Equal(WriteKind.UnknownCost, KindOf(sql, more));

    [Theory]
    [InlineData(3, false)]
    [InlineData(7, true)]
    public void Triggers_that_each_fire_the_next_twice_must_have_an_unknown_cost_if_they_are_many(int triggers, bool isUnknown)
    {
        IEnumerable<string> tables = Enumerable.Range(0, triggers + 1).Select(i => $"CREATE TABLE t{i} (a);");
        IEnumerable<string> chain = Enumerable.Range(0, triggers).Select(i =>
            $"CREATE TRIGGER g{i} AFTER INSERT ON t{i} BEGIN INSERT INTO t{i + 1} VALUES (1); INSERT INTO t{i + 1} VALUES (2); END;");

        WriteKind kind = KindOf("INSERT INTO t0 VALUES (0)", string.Concat(tables.Concat(chain)));

        Assert.Equal(isUnknown ? WriteKind.UnknownCost : WriteKind.Portable, kind);
    }

    private static WriteKind KindOf(string sql, string moreSchema)
    {
        using TestStore store = new();
        store.Batch(() => Assert.Null(store.Raise(() =>
        {
            ((StateConnection)store.Sql).Session!.FollowsSqlite = true;
            store.Sql.Execute(Schema + moreSchema);
        })));
        StateParameters values = [new SqliteParameter("@text", "a"), new SqliteParameter("@real", 0.3), new SqliteParameter("@int", 1L)];
        ClientView view = store.Engine.Views!.TryRent()!;
        view.Session.FollowsSqlite = true;
        WriteKind kind = view.Classify(sql, values).Kind;
        view.Return();
        return kind;
    }
}
