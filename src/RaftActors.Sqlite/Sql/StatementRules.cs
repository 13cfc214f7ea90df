using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RaftActors.Features.Versions;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Prepares the application's statements, and refuses those that could end the batch, leave state in the connection or differ between
/// members. These rules guard against mistakes; they are no sandbox.
/// </summary>
internal sealed unsafe class StatementRules
{
    public const string OnlyInVersionRaise = "The schema can be changed only in OnVersionRaised.";
    public const string OnlyInCommand = "The database can be changed only while a command is applied. Propose a command.";
    public const string OwnTransaction =
        "Each command is atomic, and RaftActors commits it. Do not begin or end transactions or savepoints; throw "
        + "CommandRejectedException to undo a command.";

    public const string LocalTime = "The modifiers 'localtime' and 'utc' depend on the member's time zone, so only queries may use them.";

    public const string UpgradeFirst = "cannot be used before the upgrade from release 0.6.0 is finalized. Run 'raftactors finalize'.";

    private const string Reserved = $"The table {TableSum.Records} belongs to RaftActors.";
    private const string Temporary = "Temporary tables, views and triggers are not replicated. Use WITH, or an ordinary table.";
    private const string Rollback = "ROLLBACK as a conflict resolution would undo other commands too. Use ABORT.";
    private const string DeferredKey = "A deferred foreign key would be checked after several commands at once. Use an immediate one.";

    private const string AnalyzeTooEarly =
        "ANALYZE cannot be used in a command before the upgrade of RaftActors is finalized. Finalize it, or use it in OnVersionRaised.";

    // What the authorizer returns to leave a table out of ANALYZE.
    private const int Ignore = 2;

    private readonly Database _db;
    private readonly Func<string, bool> _isAnalyzed;
    private bool _isPreparing;
    private string _verb = "";
    private bool _writesSequence;
    private bool _hasNestedChanges;
    private bool _writesTemporary;
    private bool _writesMain;
    private bool _createsTemporaryTrigger;
    private string? _whyRefused;
    private string? _whyLocal;

    public StatementRules(Database db, Func<string, bool> isAnalyzed)
    {
        (_db, _isAnalyzed) = (db, isAnalyzed);
        db.Check(sqlite3_set_authorizer(
            db.Handle, (delegate* unmanaged[Cdecl]<nint, int, byte*, byte*, byte*, byte*, int>)&Authorize, db.StateFor(this)));
    }

    // The action codes of SQLite's authorizer.
    private enum Access
    {
        CreateTemporaryIndex = 3,
        CreateTemporaryTable = 4,
        CreateTemporaryTrigger = 5,
        CreateTemporaryView = 6,
        Delete = 9,
        Insert = 18,
        Read = 20,
        Update = 23,
        Analyze = 28,
        CreateVirtualTable = 29,
        Function = 31,
    }

    /// <inheritdoc cref="Session.Format"/>
    public byte Format { get; set; } = LogRules.CurrentFormat;

    /// <inheritdoc cref="Session.FollowsSqlite"/>
    public bool FollowsSqlite { get; set; }

    /// <summary>The connection is a client's view or draft. No member repeats its queries, so these may inspect the replica.</summary>
    public bool IsOfClient { get; set; }

    private string? WhyNotTemporary => UnlessFollowingSqlite("Temporary tables, views and triggers", Temporary);

    public static bool IsLocalTime(string? modifier) =>
        "localtime".Equals(modifier, StringComparison.OrdinalIgnoreCase) || "utc".Equals(modifier, StringComparison.OrdinalIgnoreCase);

    /// <summary>Every rule that a definition breaks, whereas <see cref="Prepare"/> stops at the first.</summary>
    public IEnumerable<string> WhyNotInSchema(string sql)
    {
        (List<string> tokens, Statement statement) = (SqlTokens.Of(Utf8(sql)), new Statement(0, "CREATE"));
        FindDateModifiers(tokens, statement);
        return tokens.Select((_, i) => WhyRefused(tokens.GetRange(i, Math.Min(3, tokens.Count - i)), statement))
            .Append(statement.WhyLocal).OfType<string>().Distinct(StringComparer.Ordinal);
    }

    /// <summary>Prepares the first statement of a zero-terminated text; null if there is none.</summary>
    public Statement? Prepare(ReadOnlySpan<byte> sql, Phase phase, out int length)
    {
        length = 0;
        if (SqlTokens.Of(sql, limit: 4) is not [string verb, ..] start)
        {
            return null;
        }

        if (verb == "PRAGMA" && (IsOfClient || FollowsSqlite) && HeaderField.Named(PragmaOf(start).FirstOrDefault()) is { } header)
        {
            length = SqlTokens.LengthOfStatement(sql);
            return PrepareHeaderPragma(header, sql[..length]);
        }

        // Before SQLite sees it, because many pragmas take effect when they are prepared.
        if (WhyRefused(start, phase) is { } why)
        {
            throw Rejections.Refusal(why);
        }

        nint handle;
        (_verb, _writesSequence, _whyRefused, _whyLocal) = (verb, false, null, null);
        _hasNestedChanges = _writesTemporary = _writesMain = _createsTemporaryTrigger = false;
        fixed (byte* text = sql)
        {
            byte* tail;
            _isPreparing = true;
            int code = sqlite3_prepare_v3(_db.Handle, text, sql.Length, 0, &handle, &tail);
            _isPreparing = false;
            Check(code);
            length = (int)(tail - text);
        }

        List<string> tokens = SqlTokens.Of(sql[..length]);
        Statement statement = new(handle, verb)
        {
            WhyLocal = _whyLocal,
            NeedsVersionRaise = _writesSequence,
            HasNestedChanges = _hasNestedChanges,
            WritesTemporary = _writesTemporary,
            IsTemporary = _createsTemporaryTrigger || (_writesTemporary && !_writesMain),
        };
        if (WhyRefused(tokens, statement) is { } whyNot)
        {
            _ = sqlite3_finalize(handle);
            throw Rejections.Refusal(whyNot);
        }

        FindDateModifiers(tokens, statement);
        if (verb == "PRAGMA" && PragmaOf(tokens) is ["FOREIGN_KEYS", "=" or "(", string value, ..])
        {
            statement.SetsForeignKeys = SqlTokens.NameOf(value) is "ON" or "TRUE" or "YES" or "1";
        }

        return statement;
    }

    private static string[] PragmaOf(List<string> tokens) => [.. tokens.Skip(tokens is [_, _, ".", ..] ? 3 : 1).Select(SqlTokens.NameOf)];

    /// <summary>A client's connection has put the pragma into a plain form. Setting the field counts as a change of the schema.</summary>
    private Statement PrepareHeaderPragma(HeaderField header, ReadOnlySpan<byte> sql)
    {
        string[] pragma = [.. PragmaOf(SqlTokens.Of(sql)).TakeWhile(static token => token != ";")];
        if (pragma is [_])
        {
            return new(_db.Prepare(header.ReadSql), "PRAGMA");
        }

        if (pragma[1] != "=" || !int.TryParse(string.Concat(pragma[2..]), CultureInfo.InvariantCulture, out int value))
        {
            throw Rejections.Refusal($"Write PRAGMA {header.Name} = 7, with a whole number.");
        }

        string source = FormattableString.Invariant($"PRAGMA {header.Name} = {value}");
        return FollowsSqlite
            ? new(_db.Prepare(header.WriteSql(value)), "PRAGMA") { Source = source, ChangesSchema = true }
            : throw Rejections.Refusal($"{source} {UpgradeFirst}");
    }

    /// <summary>Null if the connection may use what only <see cref="FollowsSqlite"/> allows.</summary>
    private string? UnlessFollowingSqlite(string what, string whyNotInStateMachine)
    {
        string whyNot = IsOfClient ? $"{what} {UpgradeFirst}" : whyNotInStateMachine;
        return FollowsSqlite ? null : whyNot;
    }

    private string? WhyRefused(List<string> start, Phase phase) => start[0] switch
    {
        "BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE" => OwnTransaction,
        "ATTACH" or "DETACH" => "Other databases are not replicated, and cannot be attached.",
        "VACUUM" => "VACUUM cannot be used on a replicated database.",
        "ANALYZE" when phase == Phase.Reading => OnlyInCommand,
        "ANALYZE" when phase == Phase.Command && Format < LogRules.OperatorFormat => AnalyzeTooEarly,
        "CREATE" when start is [_, "TEMP" or "TEMPORARY", ..] && WhyNotTemporary is { } why => why,
        "CREATE" or "DROP" or "ALTER" or "REINDEX" when phase != Phase.VersionRaise => OnlyInVersionRaise,
        "EXPLAIN" when (phase != Phase.Reading && !IsOfClient) || start.Contains("PRAGMA") =>
            "Only queries may use EXPLAIN, and not with a pragma.",
        "PRAGMA" => PragmaOf(start).FirstOrDefault() switch
        {
            "FOREIGN_KEYS" or "LEGACY_ALTER_TABLE" => phase == Phase.VersionRaise ? null : OnlyInVersionRaise,
            "OPTIMIZE" => "PRAGMA optimize cannot be used: it depends on the queries that each member has run. Use ANALYZE.",
            var name when PragmaRules.DescribesSchema(name) || (IsOfClient && PragmaRules.InspectsReplica(name)) => null,
            var name when IsOfClient && PragmaRules.IsFileFormat(name) && start is [_, _] or [_, _, ";", ..] => null,
            var name => $"PRAGMA {name?.ToLowerInvariant()} cannot be used on a replicated database.",
        },
        _ => null,
    };

    private string? WhyRefused(List<string> tokens, Statement statement)
    {
        ReadOnlySpan<string> rest = CollectionsMarshal.AsSpan(tokens);
        for (; !rest.IsEmpty; rest = rest[1..])
        {
            switch (rest)
            {
                case ["OR" or "CONFLICT", "ROLLBACK", ..] or ["RAISE", "(", "ROLLBACK", ..] when !FollowsSqlite:
                    return UnlessFollowingSqlite("ROLLBACK as a conflict resolution", Rollback);
                case ["INITIALLY", "DEFERRED", ..] when UnlessFollowingSqlite("A deferred foreign key", DeferredKey) is { } why:
                    return why;
                case [string name, ..] when statement.ChangesPlans && IsReserved(SqlTokens.NameOf(name)):
                    return Reserved;
            }
        }

        return null;
    }

    private static bool IsReserved(string? table) => TableSum.Records.Equals(table, StringComparison.OrdinalIgnoreCase);

    private static void FindDateModifiers(List<string> tokens, Statement statement)
    {
        // For each open parenthesis: whether it is that of a date function, and whether the tokens are among the modifiers of one.
        Stack<(bool IsDate, bool IsModifier)> outer = new();
        (bool IsDate, bool IsModifier) place = default;
        int highest = 0;
        for (int i = 1; i < tokens.Count; i++)
        {
            switch (tokens[i])
            {
                case "(":
                    outer.Push(place);
                    place.IsDate = tokens[i - 1].TrimStart('"')
                        is "DATE" or "TIME" or "DATETIME" or "JULIANDAY" or "UNIXEPOCH" or "STRFTIME";
                    break;
                case ")":
                    outer.TryPop(out place);
                    break;
                case ",":
                    place.IsModifier |= place.IsDate;
                    break;
                case ['\'', .. string text] when place.IsModifier && IsLocalTime(text):
                    statement.WhyLocal = LocalTime;
                    break;
                case ['@' or ':' or '$' or '?', ..] name:
                    int number = name == "?" ? highest + 1
                        : name[0] == '?' && int.TryParse(name.AsSpan(1), CultureInfo.InvariantCulture, out int given) ? given
                        : highest < statement.Parameters.Length && statement.Parameters[highest] == name ? highest + 1
                        : Array.IndexOf(statement.Parameters, name) + 1;
                    highest = Math.Max(highest, number);
                    statement.DateModifiers = place.IsModifier ? [.. statement.DateModifiers, number - 1] : statement.DateModifiers;
                    break;
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Authorize(nint state, int action, byte* first, byte* second, byte* schema, byte* trigger)
    {
        StatementRules rules = Database.Target<StatementRules>(state);
        if ((Access)action == Access.Analyze)
        {
            // Also when SQLite prepares the statement again, and when a batch is redone.
            return rules._isAnalyzed(StringOf(first) ?? "") ? ResultCodes.Ok : Ignore;
        }

        if (!rules._isPreparing)
        {
            return ResultCodes.Ok;
        }

        rules._hasNestedChanges |= (Access)action == Access.Function && trigger is not null && StringOf(second) == "changes";
        rules.Note((Access)action, StringOf(first) ?? "", StringOf(second) ?? "", StringOf(schema));
        return rules._whyRefused is null ? ResultCodes.Ok : ResultCodes.Error;
    }

    // It also sees what views and triggers do.
    private void Note(Access access, string table, string detail, string? schema)
    {
        // For such a trigger, SQLite also reports a write to the schema of its table.
        _createsTemporaryTrigger |= access == Access.CreateTemporaryTrigger;
        if (access is Access.Insert or Access.Update or Access.Delete)
        {
            _writesTemporary |= schema == "temp";
            _writesMain |= schema != "temp";
        }

        switch (access)
        {
            case >= Access.CreateTemporaryIndex and <= Access.CreateTemporaryView when !FollowsSqlite:
            case Access.Insert or Access.CreateVirtualTable when schema == "temp" && !FollowsSqlite:
                _whyRefused = WhyNotTemporary;
                break;
            case Access.CreateVirtualTable when schema == "temp":
            case Access.CreateTemporaryTable when table.StartsWith("sqlite_", StringComparison.Ordinal):
                // SQLite's own temporary tables cannot be dropped, and would hide those of the state until the member restarts.
                _whyRefused = "A temporary table cannot be virtual, and cannot be analyzed. Use an ordinary table, and drop it afterwards.";
                break;
            case Access.Read or Access.Insert or Access.Update or Access.Delete when IsReserved(table):
                _whyRefused = Reserved;
                break;
            case Access.Insert or Access.Update or Access.Delete when table == "sqlite_sequence":
                _writesSequence = true;
                break;
            case Access.Insert or Access.Update or Access.Delete when table == Schema.Statistics && _verb is not ("ANALYZE" or "DROP"):
                _whyRefused = $"Only ANALYZE may change {table}: members would load other changes at different times.";
                break;
            case Access.Read when table == "pragma_quick_check" && _verb == "ALTER":
                // SQLite itself checks the existing rows against a new column this way.
                break;
            case Access.Read when table.ToUpperInvariant() is ['P', 'R', 'A', 'G', 'M', 'A', '_', .. string name]:
                NotePragmaTable(table, name, readsColumn: detail != "");
                break;
            case Access.Read when table == "sqlite_master" && detail == "rootpage"
                && _verb is not ("CREATE" or "DROP" or "ALTER" or "ANALYZE"):
                _whyLocal = "Page numbers may differ between members, so only queries may read rootpage.";
                break;
            case Access.Function when detail is "optimize":
                _whyRefused = "optimize() writes within a SELECT. Use the INSERT command of the full-text index.";
                break;
        }
    }

    private void NotePragmaTable(string table, string pragma, bool readsColumn)
    {
        // SQLite also reports a table whose rows are only counted, even if it is the one that the client's connection has defined.
        bool onlyCounts = !readsColumn && pragma != "OPTIMIZE" && !PragmaRules.DescribesSchema(pragma);
        if (IsOfClient && (onlyCounts || PragmaRules.InspectsReplica(pragma) || PragmaRules.IsFileFormat(pragma)))
        {
            _whyLocal = $"{table} may differ between members, so only queries may read it.";
        }
        else if (!PragmaRules.DescribesSchema(pragma))
        {
            _whyRefused = IsOfClient
                ? $"{table} can be read only as SQLite's own table, by a statement that begins with SELECT. Or use the PRAGMA statement."
                : $"{table} cannot be used on a replicated database.";
        }
    }

    private void Check(int code)
    {
        try
        {
            _db.Check(code);
        }
        catch (SqliteException e) when (ResultCodes.IsOfStatement(e) && _whyRefused is not null)
        {
            throw Rejections.Refusal(_whyRefused);
        }
        catch (SqliteException e) when (e.SqliteErrorCode == ResultCodes.TooBig || IsOverLimit(e.Message))
        {
            // A list in a client's command can cause these. Other errors are bugs, or say that this member's schema was tampered with.
            Rejections.Marked(e);
            throw;
        }

        static bool IsOverLimit(string message) =>
            message.Contains("'too many ", StringComparison.Ordinal) || message.Contains(" is too large", StringComparison.Ordinal);
    }
}
