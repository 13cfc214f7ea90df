using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// The state that the open readers of a connection see. They share it as they would on a plain file, which keeps the parts of a split query
/// consistent. It goes back to its pool with the last of them.
/// </summary>
internal sealed class SharedView(ClientView view) : IReaderSource
{
    private int _readers;

    /// <summary>Whether a further query with these functions can share it.</summary>
    public bool Serves(OwnFunctions functions) => _readers > 0 && view.IsUsable && view.Signature == functions.Signature;

    /// <summary>Null if any statement of the text writes. None has run then.</summary>
    public ReplicatedReader? TryRead(string sql, StateParameters parameters, ClientState client, CancellationToken token)
    {
        _readers++;
        ReplicatedReader? reader = null;
        try
        {
            lock (view.Session.Gate)
            {
                view.Session.CheckAccess();
                view.Watch(token);
                view.Use(client.Functions);
                view.Session.Counters = client.Counters;
                view.Session.FollowsSqlite = true;
                Admit(view.Session, sql);
                return reader = new(new StateReader(view.Session, sql, parameters), this, token);
            }
        }
        catch (SqliteException e) when (e.Message is StatementRules.OnlyInCommand or StatementRules.OnlyInVersionRaise)
        {
            return null;
        }
        catch (Exception e) when (Explain(e) is { } explained)
        {
            throw explained;
        }
        finally
        {
            if (reader is null)
            {
                OnReaderClosed();
            }
        }
    }

    public Exception? Explain(Exception error) => view.WhyClosed is { } why ? Failures.ReadEnded(why)
        : error is OperationCanceledException ? new OperationCanceledException(view.Cancellation)
        : null;

    public void BeforeStep(CancellationToken token) => view.Watch(token);

    public void OnStatementFailed()
    {
    }

    public void OnReaderClosed()
    {
        if (--_readers == 0)
        {
            view.Return();
        }
    }

    private static void Admit(Session session, string sql)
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
