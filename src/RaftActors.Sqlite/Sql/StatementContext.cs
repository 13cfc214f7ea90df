namespace RaftActors.Sqlite.Sql;

/// <summary>What the outcome of a statement depends on, beside its parameters and the data.</summary>
internal readonly record struct StatementContext(
    DateTimeOffset Now, (ulong, long, long, long) Functions, bool IgnoresForeignKeys, bool IsLegacyAlter, bool ChangesPlans)
{
    /// <summary>The statement is one of <see cref="WriteSession.WriteRows"/>.</summary>
    public bool WritesRows { get; init; }

    /// <summary>It has run with <see cref="CommandFunctions.UseSqliteChanges"/>. Only the redo of a batch needs to be told.</summary>
    public bool UsesSqliteChanges { get; init; }
}
