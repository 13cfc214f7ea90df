namespace RaftActors.Sqlite.Sql;

/// <summary>What the state machine is doing. Each phase may run what the one before may, unless the result differs between members.</summary>
internal enum Phase
{
    /// <summary>A query, or any other callback.</summary>
    Reading,
    Command,
    VersionRaise,
}
