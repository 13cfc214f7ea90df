using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// What SQLite keeps in a connection to a plain file. A client borrows a native connection for each query or transaction, so it keeps
/// this itself, and each view and draft adopts it.
/// </summary>
internal sealed class ClientState
{
    /// <inheritdoc cref="Session.Counters"/>
    public (long Changes, long LastRowid) Counters { get; set; }

    public SqlOptions Options { get; set; }

    /// <summary>What <c>PRAGMA query_only</c> has set.</summary>
    public bool IsQueryOnly { get; set; }

    public OwnFunctions Functions { get; set; } = OwnFunctions.None;

    /// <summary>As of the last commit.</summary>
    public TemporaryObjects Temporary { get; set; } = TemporaryObjects.None;

    public void SetOption(SqlOptions option, bool isOn) => Options = isOn ? Options | option : Options & ~option;

    /// <summary>Undoes what a script may have left behind. The settings that an application makes for good stay.</summary>
    public void EndScript()
    {
        SetOption(SqlOptions.IgnoresForeignKeys | SqlOptions.DefersForeignKeys, isOn: false);
        Temporary = TemporaryObjects.None;
    }

    public bool NeedsTemporary(string sql) => !Temporary.NeededBy(sql).IsEmpty;

    /// <summary>True if a write with this text may have another result here than on a member's connection.</summary>
    public bool Affects(string sql) =>
        (Options & ~SqlOptions.LegacyAlter) != SqlOptions.None || IsQueryOnly || NeedsTemporary(sql)
        || Functions.FindIn(sql) is not null;
}
