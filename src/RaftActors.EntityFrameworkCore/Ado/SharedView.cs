using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// The read view that the open readers of one connection share, as they would share a snapshot on a plain file. That keeps the parts of a
/// split query consistent. The view goes back to its pool with the last of them.
/// </summary>
internal sealed class SharedView(ClientView view) : IReaderSource
{
    /// <summary>How many open readers use the view. When it falls to 0, the view is returned to its pool.</summary>
    private int _readers;

    /// <summary>
    /// True if a further query can share the view: a reader still keeps it open, it is usable, and it has the same user-defined functions.
    /// </summary>
    public bool Serves(OwnFunctions functions) => _readers > 0 && view.IsUsable && view.Signature == functions.Signature;

    /// <summary>
    /// Starts a query on the view, with the connection's functions and counters, and returns its reader. Returns null if any statement of
    /// the text writes; none has run then, and the caller sends the text as a write.
    /// </summary>
    public ReplicatedReader? TryRead(string sql, StateParameters parameters, ClientState client, CancellationToken token)
    {
        _readers++;
        ReplicatedReader? reader = null;
        try
        {
            lock (view.Session.Gate)
            {
                view.Session.CheckAccess();
                view.SetCancellation(token);
                view.Use(client.Functions);
                view.Session.Counters = client.Counters;
                view.Session.FollowsSqlite = true;
                PrepareAll(view.Session, sql);
                reader = new(new StateReader(view.Session, sql, parameters), this, token);
                return reader;
            }
        }
        catch (SqliteException e) when (e.Message is StatementRules.OnlyInCommand or StatementRules.OnlyInVersionRaise)
        {
            return null;
        }
        catch (Exception e) when (TranslateError(e) is { } translated)
        {
            throw translated;
        }
        finally
        {
            if (reader is null)
            {
                OnReaderClosed();
            }
        }
    }

    /// <summary>
    /// Returns the exception that the application gets in place of an error of a query: that the read was ended, if the view was closed, or
    /// a cancellation with the caller's token. Null keeps the original error.
    /// </summary>
    public Exception? TranslateError(Exception error)
    {
        if (view.WhyClosed is { } why)
        {
            return Failures.ReadEnded(why);
        }

        return error is OperationCanceledException ? new OperationCanceledException(view.Cancellation) : null;
    }

    /// <summary>Lets the token of the reader that is about to step interrupt the view's SQL.</summary>
    public void BeforeStep(CancellationToken token) => view.SetCancellation(token);

    /// <summary>Does nothing: outside of a transaction, a failed query leaves nothing to roll back.</summary>
    public void OnStatementFailed()
    {
    }

    /// <summary>Counts a closed reader, and returns the view to its pool after the last one.</summary>
    public void OnReaderClosed()
    {
        _readers--;
        if (_readers == 0)
        {
            view.Return();
        }
    }

    /// <summary>
    /// Prepares all statements of a text without running any, and throws if one is not allowed in a query. So a text that writes is found
    /// before its first statement has run.
    /// </summary>
    private static void PrepareAll(Session session, string sql)
    {
        Script script = session.Cache.Rent(sql);
        try
        {
            int index = 0;
            while (session.StatementOf(script, index) is not null)
            {
                index++;
            }
        }
        finally
        {
            StatementCache.Return(script);
        }
    }
}
