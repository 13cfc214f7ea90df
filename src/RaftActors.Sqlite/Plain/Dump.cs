using System.Globalization;
using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Plain;

/// <summary>Runs the output of <c>.dump</c>, or another SQL script, on a temporary database.</summary>
internal sealed class Dump(Database db, CommandFunctions functions, ImportProblems problems, bool mustRepeat)
{
    private const int StatementsBetweenReports = 1000;

    public void Run(Stream file, Encoding encoding, FileWork work)
    {
        FileWork.Unprotect(db);
        using Stream? converted = encoding is UTF8Encoding ? null : Encoding.CreateTranscodingStream(file, encoding, Encoding.UTF8, true);
        DumpReader reader = new(converted ?? file);
        try
        {
            for (long count = 0; reader.Read(); count++)
            {
                if (count % StatementsBetweenReports == 0)
                {
                    long percent = file.Position * 100 / Math.Max(file.Length, 1);
                    work.Show(string.Create(CultureInfo.InvariantCulture, $"reading line {reader.Line:N0} ({percent}%)"));
                }

                Take(reader.Statement, reader.Line);
            }
        }
        catch (FormatException e)
        {
            throw problems.Last($"line {reader.Line}: {e.Message}");
        }
        catch (DecoderFallbackException)
        {
            throw problems.Last($"after line {reader.Line}: the file is not valid UTF-{(encoding is UTF32Encoding ? 32 : 16)}. "
                + "It may be truncated, encrypted or compressed");
        }

        if (db.IsInTransaction)
        {
            throw problems.Last($"line {reader.Line}: the file ends without the COMMIT of its transaction. It may be truncated");
        }
    }

    private static string? NameIn(ReadOnlySpan<byte> create) => SqlTokens.Of(create, limit: 8)
        .SkipWhile(static word => word is not ("TABLE" or "INDEX" or "VIEW" or "TRIGGER")).Skip(1)
        .SkipWhile(static word => word is "IF" or "NOT" or "EXISTS").Select(SqlTokens.NameOf).FirstOrDefault();

    // The others tune the connection, or change the file's format.
    private static bool AffectsContent(string pragma) => pragma is "WRITABLE_SCHEMA" or "FOREIGN_KEYS" or "DEFER_FOREIGN_KEYS"
        or "IGNORE_CHECK_CONSTRAINTS" or "RECURSIVE_TRIGGERS" or "LEGACY_ALTER_TABLE" or "USER_VERSION" or "APPLICATION_ID";

    // The tables of statistics and counters exist only in some databases and builds, and only SQLite creates them.
    private static bool IsOfOptionalTable(SqliteException e) => Array.Exists(
        ["no such table: sqlite_s", "object name reserved for internal use: sqlite_s"],
        start => ImportProblems.TextOf(e).StartsWith(start, StringComparison.Ordinal));

    private void Take(ReadOnlySpan<byte> sql, long line)
    {
        if (!System.Text.Unicode.Utf8.IsValid(sql) || sql.Contains((byte)0))
        {
            throw new FormatException("this statement is not text in UTF-8. Save the file as UTF-8 or UTF-16, or import the database file");
        }

        string verb = SqlTokens.Of(sql, limit: 1).FirstOrDefault("");
        switch (verb)
        {
            case ".":
                throw new FormatException("commands of the sqlite3 shell, which start with a dot, are not allowed. Only SQL is");
            case "ATTACH" or "DETACH":
                throw new FormatException($"{verb} is not allowed, because a stream has one database");
            case "ROLLBACK":
                throw new FormatException("ROLLBACK is not allowed. sqlite3 ends a dump with it if the database is damaged");
            case "VACUUM":
            case "PRAGMA" when !SqlTokens.Of(sql, limit: 4).Select(SqlTokens.NameOf).Any(AffectsContent):
                return;
        }

        string? created = verb == "CREATE" ? NameIn(sql) : null;
        try
        {
            Execute(sql);
            if (created is not null)
            {
                problems.Lines[created] = line;
            }
        }
        catch (SqliteException e) when (ImportProblems.IsOfContent(e))
        {
            if (created is not null && ImportProblems.IsOfExtension(e))
            {
                problems.Add(line, ImportProblems.Explain(e));
                problems.Uncreated.Add(created);
            }
            else if (!problems.IsConsequence(e) && !IsOfOptionalTable(e))
            {
                string allowed = e.SqliteErrorCode == ResultCodes.Error ? ". The file must be SQL for SQLite, such as a .dump" : "";
                throw new FormatException(ImportProblems.TextOf(e) + allowed, e);
            }
        }
    }

    private unsafe void Execute(ReadOnlySpan<byte> sql)
    {
        nint statement;
        fixed (byte* text = sql)
        {
            db.Check(sqlite3_prepare_v3(db.Handle, text, sql.Length, 0, &statement, null));
        }

        (RandomState Random, long ClockReads) before = (functions.Random, ClockVfs.Reads);
        try
        {
            while (statement != 0 && db.Step(statement))
            {
            }
        }
        finally
        {
            _ = sqlite3_finalize(statement);
        }

        functions.OnChanged(sqlite3_changes(db.Handle));
        if (mustRepeat && before != (functions.Random, ClockVfs.Reads))
        {
            throw new FormatException(
                "this statement, or a default or trigger of it, uses the clock or random numbers, so each node would get other rows. "
                + "Run the script once with sqlite3, and import the database file");
        }
    }
}
