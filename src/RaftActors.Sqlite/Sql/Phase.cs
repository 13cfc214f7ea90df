namespace RaftActors.Sqlite.Sql;

/// <summary>What the state machine is doing. It decides which statements may run.</summary>
internal enum Phase
{
    /// <summary>A query, or any other callback.</summary>
    Reading,
    Command,
    VersionRaise,
}
