namespace RaftActors.Sqlite.Sql;

/// <summary>The settings of a connection that change what a write does. Logs keep the numbers.</summary>
[Flags]
internal enum SqlOptions : byte
{
    None = 0,

    /// <summary><c>PRAGMA foreign_keys = OFF</c>.</summary>
    IgnoresForeignKeys = 1,

    /// <summary><c>PRAGMA legacy_alter_table = ON</c>.</summary>
    LegacyAlter = 2,

    /// <summary><c>PRAGMA defer_foreign_keys = ON</c>.</summary>
    DefersForeignKeys = 4,

    /// <summary><c>PRAGMA recursive_triggers = ON</c>.</summary>
    RecursiveTriggers = 8,

    /// <summary>Triggers and checks are off, for <see cref="WriteSession.WriteRows"/>. No log has it.</summary>
    WritesRows = 128,
}
