namespace RaftActors.Sqlite.Sql;

/// <summary>What a library keeps for one handler, such as a change tracker. Neither method throws.</summary>
internal interface IUnitOfWork
{
    /// <summary>The error that fails a command although its handler has returned; null if there is none.</summary>
    Exception? FindUnfinished();

    void Discard();
}
