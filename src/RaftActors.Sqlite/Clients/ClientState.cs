using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// What SQLite keeps in a connection to a plain file. A client borrows a native connection for each query or transaction, so it keeps
/// this itself, and each view and draft adopts it.
/// </summary>
internal sealed class ClientState
{
    /// <summary>What <c>changes()</c> and <c>last_insert_rowid()</c> return next on the client's connection.</summary>
    public (long Changes, long LastRowid) Counters { get; set; }

    /// <summary>The options that the client's pragmas have set, such as foreign keys off. Its writes run with them.</summary>
    public SqlOptions Options { get; set; }

    /// <summary>True if <c>PRAGMA query_only</c> is on, so that the client's writes are refused.</summary>
    public bool IsQueryOnly { get; set; }

    /// <summary>The functions and collations that the application has added to the connection.</summary>
    public OwnFunctions Functions { get; set; } = OwnFunctions.None;

    /// <summary>The connection's temporary tables, indexes, views and triggers, as of its last commit.</summary>
    public TemporaryObjects Temporary { get; set; } = TemporaryObjects.None;

    /// <summary>Turns the given <see cref="Options"/> on or off, and leaves the others as they are.</summary>
    public void SetOption(SqlOptions option, bool isOn) => Options = isOn ? Options | option : Options & ~option;

    /// <summary>
    /// Undoes what a SQL script may have left behind, before a pooled context is reused: foreign keys that are off or deferred, and
    /// temporary objects. The settings that an application makes for good stay.
    /// </summary>
    public void EndScript()
    {
        SetOption(SqlOptions.IgnoresForeignKeys | SqlOptions.DefersForeignKeys, isOn: false);
        Temporary = TemporaryObjects.None;
    }

    /// <summary>
    /// True if this SQL text may use one of the connection's temporary objects. Those exist only in a draft (a private, writable copy of
    /// the database), so the text has to run on one.
    /// </summary>
    public bool NeedsTemporary(string sql) => !Temporary.NeededBy(sql).IsEmpty;

    /// <summary>
    /// True if the connection's options, temporary objects or functions may give a write with this text another result than it has on a
    /// member's connection. Such a write has to run on a draft (a private, writable copy of the database) first.
    /// </summary>
    public bool Affects(string sql) =>
        (Options & ~SqlOptions.LegacyAlter) != SqlOptions.None || IsQueryOnly || NeedsTemporary(sql)
        || Functions.FindIn(sql) is not null;
}
