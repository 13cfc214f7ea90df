namespace RaftActors.Sqlite.Plans;

/// <summary>What is known about a write before it has run. Several statements have the highest of their kinds.</summary>
internal enum WriteKind
{
    /// <summary>It finds its rows by key, and every version of SQLite gives it the same result.</summary>
    Portable,

    /// <summary>It finds its rows by key, but its result may depend on the version of SQLite.</summary>
    LibraryDependent,

    /// <summary>It may take any time, or never end.</summary>
    UnknownCost,
}
