namespace RaftActors.Sqlite.Sql;

/// <summary>What the outcome of a statement depends on, beside its parameters and the data.</summary>
internal readonly record struct StatementContext(DateTimeOffset Now, (RandomState Random, long, long, long) Functions, SqlOptions Options)
{
    /// <summary>The schema is loaded again after the statement. Only the redo of a batch needs to be told.</summary>
    public bool ChangesPlans { get; init; }

    /// <summary>It has run with <see cref="CommandFunctions.UseSqliteChanges"/>. Only the redo of a batch needs to be told.</summary>
    public bool UsesSqliteChanges { get; init; }
}
