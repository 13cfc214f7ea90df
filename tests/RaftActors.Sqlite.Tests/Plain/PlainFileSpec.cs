using System.Text;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Plain;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary>From an ordinary database or a dump to a store, and back.</summary>
[Trait("Tier", "Quick")]
public sealed class PlainFileSpec : IDisposable
{
    // As the shells 3.40 and 3.50 write it.
    private const string DumpText = """
        /* WARNING: Script requires that SQLITE_DBCONFIG_DEFENSIVE be disabled */
        PRAGMA foreign_keys=OFF;
        BEGIN TRANSACTION;
        CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, parent REFERENCES parent, note TEXT);
        INSERT INTO child VALUES(2,1,replace('a\nb','\n',char(10)));
        INSERT INTO child VALUES(3,1,unistr('c\u000d\u000a雪;'));

        CREATE TABLE parent (id INTEGER PRIMARY KEY, note);
        INSERT INTO parent VALUES(1,'raw
        break -- it''s no comment');
        PRAGMA writable_schema=ON;
        INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','f','f',0,'CREATE VIRTUAL TABLE f USING fts3(x)');
        CREATE TABLE IF NOT EXISTS 'f_content'(docid INTEGER PRIMARY KEY, 'c0x');
        INSERT INTO f_content VALUES(1,'hi');
        CREATE TABLE IF NOT EXISTS 'f_segments'(blockid INTEGER PRIMARY KEY, block BLOB);
        CREATE TABLE IF NOT EXISTS 'f_segdir'(level INTEGER,idx INTEGER,start_block INTEGER,leaves_end_block INTEGER,end_block INTEGER,
            root BLOB,PRIMARY KEY(level, idx));
        INSERT INTO f_segdir VALUES(0,0,0,0,'0 8',X'0002686903010200');
        ANALYZE sqlite_schema;
        INSERT INTO sqlite_stat1 VALUES('child',NULL,'2');
        INSERT INTO sqlite_stat3 VALUES('child','i','1','0','0',2);
        DELETE FROM sqlite_sequence;
        INSERT INTO sqlite_sequence VALUES('child',77);
        CREATE TRIGGER t AFTER INSERT ON child BEGIN UPDATE parent SET note = CASE WHEN 1 THEN 'fired' END; /* ; END; */ END;
        PRAGMA writable_schema=OFF;
        COMMIT;

        """;

    private readonly TemporaryFolder _folder = new();
    private int _stores;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("PRAGMA encoding = 'UTF-16be'; PRAGMA page_size = 512;")]
    [InlineData("PRAGMA page_size = 65536; PRAGMA journal_mode = WAL;")]
    public async Task Database_must_arrive_exactly_and_survive_an_export(string format)
    {
        // What a URI would misread. Windows allows no question mark in a name.
        string name = OperatingSystem.IsWindows() ? "music 100%#.db" : "music 100%#?.db";
        string source = Music.Create(_folder.File(name), format + Music.Script);
        (List<string> expected, byte[] bytes) = (Music.Describe(source), await File.ReadAllBytesAsync(source));
        File.SetAttributes(source, FileAttributes.ReadOnly);

        (LoadedFile loaded, string state) = Load(source);

        Assert.Equal(expected, Music.Describe(state));
        Assert.Equal(bytes, await File.ReadAllBytesAsync(source));
        Assert.Equal([source], Directory.GetFiles(_folder.Path));
        File.SetAttributes(source, FileAttributes.Normal);
        string exported = await ExportAsync(loaded, version: 3);
        Assert.Equal(expected, Music.Describe(exported));
        (LoadedFile again, state) = Load(exported);
        Assert.Equal(expected, Music.Describe(state));
        Assert.Equal((null, 3), (loaded.Version, again.Version));
    }

    [Fact]
    public void Rows_that_are_only_in_the_wal_must_arrive()
    {
        using SqliteConnection live = Music.Open(_folder.File("live.db"));
        live.Execute("PRAGMA journal_mode = WAL; CREATE TABLE t (x); INSERT INTO t VALUES (1), (2)");
        foreach (string suffix in (string[])["", "-wal"])
        {
            using FileStream from = new(_folder.File($"live.db{suffix}"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using FileStream to = File.Create(_folder.File($"copy.db{suffix}"));
            from.CopyTo(to);
        }

        Assert.Equal(2, Load(_folder.File("copy.db")).File.Rows);
        Assert.Equal(["copy.db", "copy.db-wal"], Directory.GetFiles(_folder.Path, "copy*").Select(Path.GetFileName).Order());
    }

    [Fact]
    public void File_that_is_written_meanwhile_must_be_refused()
    {
        string source = Music.Create(_folder.File("live.db"), "PRAGMA journal_mode = WAL; CREATE TABLE t (x)");
        using SqliteConnection live = Music.Open(source);

        RaftActorsException e = Assert.Throws<RaftActorsException>(() => Load(source, _ => live.Execute("INSERT INTO t VALUES (1)")));

        Assert.Contains("changed while it was read", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Dump_must_give_the_same_data_however_it_was_saved()
    {
        string text = DumpText.ReplaceLineEndings("\n");
        (LoadedFile clean, string state) = Load(Save(Encoding.UTF8.GetBytes(text)));
        using (SqliteConnection db = Music.Open(state))
        {
            Assert.Equal(["a\nb", "c\r\n雪;"], db.Query<string>("SELECT note FROM child ORDER BY id"));
            Assert.Equal("raw\nbreak -- it's no comment", db.QuerySingle<string>("SELECT note FROM parent"));
            Assert.Equal(1, db.QuerySingle<long>("SELECT docid FROM f WHERE x MATCH 'hi'"));
            Assert.Equal(78, db.QuerySingle<long>("INSERT INTO child (parent) VALUES (1) RETURNING id"));
            Assert.Equal("fired", db.QuerySingle<string>("SELECT note FROM parent"));
        }

        foreach (Encoding encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            Assert.Equal(clean.Hash, Load(Save([.. encoding.Preamble, .. encoding.GetBytes(text.ReplaceLineEndings("\r\n"))])).File.Hash);
            Assert.Equal(clean.Hash, Load(Save([.. encoding.Preamble, .. encoding.GetBytes(text.TrimEnd('\n', ';'))])).File.Hash);
        }

        string otherCounter = text.Replace("'child',77", "'child',78", StringComparison.Ordinal);
        Assert.NotEqual(clean.Hash, Load(Save(Encoding.UTF8.GetBytes(otherCounter))).File.Hash);
    }

    [Theory]
    [InlineData("", "holds no table")]
    [InlineData("BEGIN;\nCREATE TABLE t (x);\nINSERT INTO t VALUES (1);\n", "ends without the COMMIT")]
    [InlineData("CREATE TABLE t (x);\n-- c\nINSERT INTO t VALUES ('cut\noff", "line 3: the file ends within a quoted text")]
    [InlineData("CREATE TABLE t (x);\r\n\r\nINSERT INTO u VALUES (1);", "line 3: no such table: u")]
    [InlineData("CREATE TABLE t (x);\nINSERT INTO t VALUES ('é');", "line 2: this statement is not text in UTF-8")]
    [InlineData("BEGIN;\nCREATE TABLE t (x);\nROLLBACK; -- due to errors", "line 3: ROLLBACK")]
    [InlineData("ATTACH ':memory:' AS other;", "line 1: ATTACH")]
    [InlineData("CREATE TABLE t (x, at DEFAULT CURRENT_TIMESTAMP);\nINSERT INTO t (x) VALUES (1);", "line 2: this statement, or a default")]
    [InlineData("CREATE TABLE t (x);\nINSERT INTO t VALUES (random());", "line 2: this statement, or a default")]
    [InlineData("CREATE TABLE t (x COLLATE de);\nINSERT INTO t VALUES (1);\nCREATE TABLE _raft (x);", "1: no such coll|3: table _raft")]
    [InlineData("\u0081\u0001encrypted\0", "encrypted")]
    [InlineData("\0\u0001\0\0Standard Jet DB", "neither a SQLite database nor SQL text")]
    [InlineData("B\0E\0G\0I\0N\0", "UTF-16 with a byte order mark")]
    [InlineData("x\0\u0081\u00DC\u0081\u00DC", "encrypted")]
    [InlineData("SQLite format 3\0 and nothing else", "damaged")]
    public void Bad_file_must_be_refused_with_its_name_and_line(string content, string expected)
    {
        string file = Save(Encoding.Latin1.GetBytes(content));

        string message = Assert.Throws<RaftActorsException>(() => Load(file)).Message;

        Assert.All([file, .. expected.Split('|')], part => Assert.Contains(part, message, StringComparison.Ordinal));
    }

    [Fact]
    public void All_that_cannot_be_replicated_must_be_named_at_once()
    {
        string source = _folder.File("bad.db");
        using (SqliteConnection db = Music.Open(source))
        {
            db.CreateCollation("de", string.CompareOrdinal);
            db.CreateFunction("own", (long x) => x, isDeterministic: true);
            db.Execute("""
                CREATE TABLE p (id INTEGER PRIMARY KEY, x);
                CREATE TABLE twice (p REFERENCES p DEFERRABLE INITIALLY DEFERRED, u UNIQUE ON CONFLICT ROLLBACK);
                CREATE TABLE stamped (at DEFAULT (datetime('now', 'localtime')));
                CREATE TABLE sorted (x COLLATE de);
                CREATE INDEX of_sorted ON sorted (x);
                CREATE TABLE defaulted (x DEFAULT (own(1)));
                CREATE TABLE _RAFT (x);
                CREATE TABLE orphans (p REFERENCES p);
                CREATE TABLE astray (p REFERENCES p (x));
                CREATE TABLE checked (x CHECK (x > 0));
                CREATE INDEX computed ON p (own(x));
                CREATE VIEW shown AS SELECT own(x) FROM p;
                CREATE TRIGGER undoes BEFORE DELETE ON p BEGIN SELECT RAISE(ROLLBACK, 'no'); END;
                CREATE TRIGGER calls AFTER UPDATE OF x ON checked BEGIN SELECT own(1); END;
                INSERT INTO p VALUES (9223372036854775807, 1);
                INSERT INTO orphans VALUES (1), (2);
                PRAGMA ignore_check_constraints = ON;
                INSERT INTO checked VALUES (0);
                PRAGMA writable_schema = ON;
                INSERT INTO sqlite_schema VALUES ('table', 'vectors', 'vectors', 0, 'CREATE VIRTUAL TABLE vectors USING vec0(x)');
                """);
        }

        string[] lines = Assert.Throws<RaftActorsException>(() => Load(source)).Message.Split('\n')[1..];

        string[] expected =
        [
            "table twice: A deferred", "table twice: ROLLBACK", "table stamped: The modifiers", "table sorted: no such collation",
            "table defaulted: unknown function", "table _RAFT: The table _raft", "table orphans: 2 rows refer", "table checked: CHECK",
            "table astray: foreign key mismatch", "index computed: no such function", "view shown: no such function",
            "trigger undoes: ROLLBACK", "trigger calls: no such function", "table p: it has the rowid", "table vectors: no such module",
        ];
        Assert.All(expected, start => Assert.Single(lines, line => line.StartsWith($"- {start}", StringComparison.Ordinal)));
        Assert.True(expected.Length == lines.Length, string.Join('\n', lines));
    }

    [Fact]
    public void Damaged_page_must_be_named_with_its_table()
    {
        string source = Music.Create(_folder.File("bad.db"), "CREATE TABLE t (x); INSERT INTO t VALUES (1)");
        using (FileStream file = File.OpenWrite(source))
        {
            file.Position = 4096;
            file.Write("not a page"u8);
        }

        Assert.Matches("table t: .* is damaged", Assert.Throws<RaftActorsException>(() => Load(source)).Message);
    }

    [Fact]
    public async Task Export_must_hold_no_deleted_data_and_nothing_of_the_runtime()
    {
        (LoadedFile loaded, string state) = Load(Music.Create(_folder.File("music.db")));
        Music.Create(state, """
            PRAGMA secure_delete = OFF;
            INSERT INTO audit VALUES ('zzsecret'); INSERT INTO lyrics VALUES ('zzsecret'); INSERT INTO notes VALUES ('zzsecret');
            DELETE FROM audit; DELETE FROM lyrics WHERE line = 'zzsecret'; DELETE FROM notes WHERE line = 'zzsecret';
            """);
        Assert.Contains("zzsecret", await File.ReadAllTextAsync(state, Encoding.Latin1), StringComparison.Ordinal);

        string exported = await ExportAsync(loaded, version: 1);

        string content = await File.ReadAllTextAsync(exported, Encoding.Latin1);
        Assert.DoesNotContain("zzsecret", content, StringComparison.Ordinal);
        Assert.DoesNotContain("_raft", content, StringComparison.Ordinal);
        Assert.Equal("\0\0\0\u0001RAFX", content[60..64] + content[68..72]);
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(exported) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.Contains("exists", Assert.Throws<IOException>(() => new PlainExport(exported)).Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(_folder.Path, "*.partial"));
    }

    private string Save(byte[] bytes)
    {
        File.WriteAllBytes(_folder.File("dump.sql"), bytes);
        return _folder.File("dump.sql");
    }

    private (LoadedFile File, string State) Load(string path, Action<string>? onProgress = null)
    {
        string folder = Directory.CreateDirectory(_folder.File($"store-{_stores++}")).FullName;
        LoadedFile loaded = PlainImport.Load(path, folder, mustRepeat: true, onProgress ?? (static _ => { }), default);
        return (loaded, Path.Combine(folder, "state.db"));
    }

    private async Task<string> ExportAsync(LoadedFile loaded, int version)
    {
        using MemoryStream copy = new();
        using (IStateStore store = loaded.Open())
        {
            await store.ExportAsync(copy, default);
        }

        copy.Position = 0;
        using PlainExport export = new(_folder.File("exported.db"));
        await export.UnpackAsync(copy, default);
        await export.WriteAsync(version, static _ => { }, default);
        return _folder.File("exported.db");
    }
}
