namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The view or the transaction whose rows a <see cref="ReplicatedReader"/> reads.</summary>
internal interface IReaderSource
{
    /// <summary>What the application is told in place of an error of the SQL; null for that error itself.</summary>
    Exception? Explain(Exception error);

    /// <summary>A reader with this token is about to run its SQL further.</summary>
    void BeforeStep(CancellationToken token);

    /// <summary>SQLite has failed a statement of a reader. The caller holds no gate.</summary>
    void OnStatementFailed();

    void OnReaderClosed();
}
