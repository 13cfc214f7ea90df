using System.Globalization;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary>A database like Chinook, with all that an import could lose, and ways to look at a file with plain SQLite.</summary>
internal static class Music
{
    public const string Script = """
        CREATE TABLE [Artist] ([ArtistId] INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, [Name] NVARCHAR(120) COLLATE NOCASE);
        CREATE TABLE [Album] (
            [AlbumId] INTEGER NOT NULL, [Title] NVARCHAR(160) NOT NULL, [ArtistId] INTEGER NOT NULL, -- a comment; with a semicolon
            CONSTRAINT [PK_Album] PRIMARY KEY ([AlbumId]),
            FOREIGN KEY ([ArtistId]) REFERENCES [Artist] ([ArtistId]) ON DELETE CASCADE);
        CREATE TABLE Track (
            Id INTEGER PRIMARY KEY, AlbumId REFERENCES Album, Name TEXT, Price NUMERIC(10,2) CHECK (Price >= 0), Cover BLOB,
            Cents AS (Price * 100) STORED, Upper AS (upper(Name)), Added DEFAULT CURRENT_TIMESTAMP);
        CREATE TABLE PlaylistTrack (List TEXT, Track INTEGER REFERENCES Track, PRIMARY KEY (List, Track)) WITHOUT ROWID;
        CREATE TABLE "odd ""name" (rowid TEXT, value);
        CREATE TABLE audit (what TEXT);
        CREATE VIRTUAL TABLE lyrics USING fts5(line);
        CREATE VIRTUAL TABLE bare USING fts5(line, content = '');
        CREATE VIRTUAL TABLE notes USING fts4(line);
        CREATE VIRTUAL TABLE stages USING rtree(id, x0, x1);
        CREATE INDEX [IFK_AlbumArtistId] ON [Album] ([ArtistId]);
        CREATE UNIQUE INDEX track_name ON Track (lower(Name)) WHERE Price > 0;
        CREATE VIEW titles AS SELECT Name, Title FROM Artist JOIN Album USING (ArtistId);
        CREATE TRIGGER new_title INSTEAD OF INSERT ON titles BEGIN INSERT INTO Artist (Name) VALUES (new.Name); END;
        INSERT INTO Artist (Name) VALUES ('AC/DC'), ('Antônio 雪 🎸'), ('gone');
        DELETE FROM Artist WHERE Name = 'gone';
        INSERT INTO Album VALUES (7, 'It''s; here', 1), (9, 'two' || char(13, 10) || 'lines', 2);
        INSERT INTO Track (Id, AlbumId, Name, Price, Cover) VALUES (1, 7, 'a', 0.99, x'00ff'), (5, 9, 'b', 10, x''), (6, NULL, '', 0, NULL);
        INSERT INTO PlaylistTrack VALUES ('rock', 5), ('rock', 1);
        INSERT INTO "odd ""name" (_rowid_, rowid, value)
            VALUES (-3, 'a', 1.0), (40, 'b', 9e999), (41, 'c', -9223372036854775808), (50, 'd', 'nul' || char(0) || 'inside');
        INSERT INTO lyrics (rowid, line) VALUES (3, 'back in black'), (8, 'garota de ipanema');
        INSERT INTO bare (rowid, line) VALUES (4, 'only in the index');
        INSERT INTO notes VALUES ('first note');
        INSERT INTO stages VALUES (1, 0.5, 2.5);
        CREATE TRIGGER artist_added AFTER INSERT ON Artist BEGIN INSERT INTO audit VALUES (CASE WHEN 1 THEN 'first;' END); END;
        CREATE TRIGGER artist_added_too AFTER INSERT ON Artist BEGIN INSERT INTO audit VALUES ('second'); END;
        ALTER TABLE Album ADD COLUMN Year INTEGER DEFAULT 1980;
        ANALYZE;
        """;

    public static SqliteConnection Open(string file)
    {
        SqliteConnection connection = new($"Data Source={file};Pooling=false;Foreign Keys=false");
        connection.Open();
        return connection;
    }

    public static string Create(string file, string sql = Script)
    {
        using SqliteConnection connection = Open(file);
        connection.Execute(sql);
        return file;
    }

    /// <summary>The schema, every value with its type and rowid, and what searches and one more write give.</summary>
    public static List<string> Describe(string file)
    {
        using SqliteConnection db = Open(file);
        using SqliteTransaction undone = db.BeginTransaction();
        List<string> lines = Rows(db, "PRAGMA integrity_check");
        const string Own = "name != '_raft' AND name != 'sqlite_stat4'";
        lines.AddRange(Rows(db, $"SELECT type, name, sql FROM sqlite_schema WHERE {Own} ORDER BY name"));
        if (lines.Exists(line => line.Contains("artist_added", StringComparison.Ordinal)))
        {
            db.Execute("INSERT INTO titles (Name) VALUES ('next')");
            lines.AddRange(Rows(db, "SELECT rowid FROM lyrics('black') UNION ALL SELECT rowid FROM bare('index')"));
            lines.AddRange(Rows(db, "SELECT rowid FROM notes WHERE line MATCH 'note' UNION ALL SELECT id FROM stages WHERE x0 < 1"));
        }

        foreach ((string name, bool lacksRowid) in db.Query<(string, bool)>(
            $"SELECT name, wr FROM pragma_table_list WHERE type IN ('table', 'virtual') AND {Own} AND name NOT LIKE '%_schema' ORDER BY 1"))
        {
            lines.AddRange(Rows(db, $"SELECT {(lacksRowid ? "" : "_rowid_,")} * FROM [{name}]").Select(row => $"{name}: {row}"));
        }

        return lines;
    }

    public static List<string> Rows(SqliteConnection db, string sql)
    {
        using System.Data.IDataReader reader = db.ExecuteReader(sql);
        List<string> rows = [];
        while (reader.Read())
        {
            rows.Add(string.Join(" | ", Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue).Select(static value => value switch
            {
                byte[] bytes => $"x'{Convert.ToHexString(bytes)}'",
                _ => string.Create(CultureInfo.InvariantCulture, $"{value.GetType().Name} {value}"),
            })));
        }

        return rows;
    }
}
