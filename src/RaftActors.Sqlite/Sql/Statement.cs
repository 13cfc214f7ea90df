using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>A prepared statement of the application, and what <see cref="StatementRules"/> have found out about it.</summary>
internal sealed unsafe class Statement(nint handle, string verb)
{
    public nint Handle { get; } = handle;

    /// <summary>What SQLite has prepared.</summary>
    public string Text => field ??= StringOf(sqlite3_sql(Handle))!;

    /// <summary>What the application has written. It differs from the text only for the pragma of a <see cref="HeaderField"/>.</summary>
    public string Source { get => field ?? Text; init; }

    /// <summary>Its first keyword.</summary>
    public string Verb { get; } = verb;

    public bool Writes { get; } = sqlite3_stmt_readonly(handle) == 0 && verb != "EXPLAIN";

    public bool ChangesSchema { get; init; } = verb is "CREATE" or "DROP" or "ALTER" or "REINDEX";

    /// <summary>It changes what the planner knows.</summary>
    public bool ChangesPlans => ChangesSchema || Verb == "ANALYZE";

    /// <summary>With their prefixes; null for <c>?</c>.</summary>
    public string?[] Parameters { get; } =
        [.. Enumerable.Range(1, sqlite3_bind_parameter_count(handle)).Select(i => StringOf(sqlite3_bind_parameter_name(handle, i)))];

    /// <summary>What is bound to the parameters while it runs.</summary>
    public object?[] Values { get; } = new object?[sqlite3_bind_parameter_count(handle)];

    public string[] Columns { get; } =
        [.. Enumerable.Range(0, sqlite3_column_count(handle)).Select(i => StringOf(sqlite3_column_name(handle, i)) ?? "")];

    public string?[] DeclaredTypes { get; } =
        [.. Enumerable.Range(0, sqlite3_column_count(handle)).Select(i => StringOf(sqlite3_column_decltype(handle, i)))];

    /// <summary>In a query it has its own time and random numbers, so that it yields the same rows again after a move.</summary>
    public (DateTimeOffset Now, RandomState Random) Environment { get; set; }

    /// <summary>It may change a temporary object, also through a trigger.</summary>
    public bool WritesTemporary { get; init; }

    /// <summary>It changes nothing but temporary objects.</summary>
    public bool IsTemporary { get; init; }

    public bool NeedsVersionRaise { get; set; }

    /// <summary>One of its triggers or views calls <c>changes()</c>.</summary>
    public bool HasNestedChanges { get; init; }

    /// <summary>Why only queries may run it; null if commands may too.</summary>
    public string? WhyLocal { get; set; }

    /// <summary>The indexes, from 0, of the parameters that are modifiers of a date function.</summary>
    public int[] DateModifiers { get; set; } = [];

    /// <summary>What <c>PRAGMA foreign_keys</c> asks for.</summary>
    public bool? SetsForeignKeys { get; set; }

    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">It may not run in that phase.</exception>
    public void Admit(Phase phase)
    {
        string? why = (ChangesSchema || NeedsVersionRaise) && phase != Phase.VersionRaise ? StatementRules.OnlyInVersionRaise
            : phase != Phase.Reading ? WhyLocal
            : Writes ? StatementRules.OnlyInCommand
            : null;
        if (why is not null)
        {
            throw Rejections.Refusal(why);
        }
    }
}
