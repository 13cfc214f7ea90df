namespace RaftActors.Sqlite.Sql;

/// <summary>The writing statements that have succeeded in a <see cref="WriteSession"/>, with all that it takes to repeat them.</summary>
internal interface IRedoLog
{
    /// <summary>A position for <see cref="Truncate"/>.</summary>
    long Length { get; }

    void Add(Statement statement, in StatementContext context);

    /// <summary>Goes back to an earlier <see cref="Length"/>.</summary>
    void Truncate(long length);
}
