namespace RaftActors.Sqlite.Plans;

/// <summary>What is known about a write before it has run. Several statements have the highest of their kinds.</summary>
internal enum WriteKind
{
    /// <summary>It finds its rows by key, and every version of SQLite gives it the same result.</summary>
    Portable,

    /// <summary>It is portable, but may draw random numbers, so it has to bring a seed.</summary>
    PortableWithSeed,

    /// <summary>
    /// It finds its rows by key, but has to run on a draft first. Its result may depend on the version of SQLite, or a conflict may roll
    /// back the transaction, after which each member would have to redo its batch.
    /// </summary>
    NeedsDraft,

    /// <summary>It may take any time, or never end.</summary>
    UnknownCost,
}
