namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>The view or the transaction whose rows a <see cref="ReplicatedReader"/> reads.</summary>
internal interface IReaderSource
{
    /// <summary>
    /// Returns the exception that the application gets in place of an error of the SQL, such as the loss of the lock; null keeps the
    /// original error.
    /// </summary>
    Exception? TranslateError(Exception error);

    /// <summary>Called before a reader runs its SQL further, with the token that may cancel that.</summary>
    void BeforeStep(CancellationToken token);

    /// <summary>
    /// Called after SQLite has failed a statement of a reader, so that a transaction can notice that the failure has rolled it back. The
    /// caller does not hold the lock of the SQLite connection.
    /// </summary>
    void OnStatementFailed();

    /// <summary>
    /// Called once for each reader of this source, when that reader is closed. A read view goes back to its pool with its last reader.
    /// </summary>
    void OnReaderClosed();
}
