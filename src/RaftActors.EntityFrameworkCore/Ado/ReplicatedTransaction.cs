using System.Data;
using System.Data.Common;
using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// A transaction holds the database's write lock, and runs on a private <see cref="Draft"/> of this node's replica. Its commit is one
/// command, which repeats its writes on the state that it has seen.
/// </summary>
internal sealed class ReplicatedTransaction : DbTransaction, IReaderSource
{
    private readonly ReplicatedConnection _connection;
    private readonly DatabaseClient _client;
    private readonly WriteLock _lock;

    // The lock itself, or the turn within the lock of a migration.
    private readonly IDisposable _hold;
    private readonly ClientView _view;
    private readonly Draft _draft;
    private readonly NestedTransaction _savepoints;
    private readonly long _start = Stopwatch.GetTimestamp();
    private bool _hasEnded;
    private bool _isCommitted;

    private ReplicatedTransaction(ReplicatedConnection connection, DatabaseClient client, WriteLock held, IDisposable hold, ClientView view)
    {
        (_connection, _client, _lock, _hold, _view) = (connection, client, held, hold, view);
        held.OnLost = view.Close;
        _draft = view.TryBeginDraft() ?? throw Failures.LockLost(view.WhyClosed);
        _draft.Counters = connection.Counters;
        _savepoints = new(new StateConnection { Session = _draft });
    }

    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    public bool IgnoresForeignKeys => _draft.IgnoresForeignKeys;

    protected override DbConnection? DbConnection => _hasEnded ? null : _connection;

    public static async ValueTask<ReplicatedTransaction> BeginAsync(ReplicatedConnection connection, DatabaseClient client, Call call)
    {
        WriteLock? migration = WriteLock.OfMigration(client);
        WriteLock held = migration ?? await WriteLock.AcquireAsync(client, connection.Owner, call).ConfigureAwait(false);
        IDisposable hold = migration is null ? held : await migration.Inner.EnterAsync(call).ConfigureAwait(false);
        ClientView? view = null;
        try
        {
            view = await client.OpenViewAsync(call.Restart(call.Limit)).ConfigureAwait(false);
            return new ReplicatedTransaction(connection, client, held, hold, view);
        }
        catch
        {
            held.OnLost = null;
            view?.Close("it has ended");
            view?.Return();
            hold.Dispose();
            throw;
        }
    }

    public RowReader Execute(SqlText text, StateParameters parameters) => Use(() =>
    {
        if (text.Savepoint() is not { } name)
        {
            StateReader reader = new(_draft, text.Sql, parameters);
            return _draft.Log.LeastBytes <= _client.Link.Settings.MaxEntrySize ? reader : Refuse(reader);
        }

        if (text.Verb != "SAVEPOINT" && !_savepoints.HasSavepoint(name))
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, $"no such savepoint: {name}");
        }

        Action<string> change = text.Verb == "SAVEPOINT" ? _savepoints.Save : text.Verb == "RELEASE" ? _savepoints.Release : _savepoints.Rollback;
        change(name);
        return new ResultReader(new(-1, []));
    });

    public override void Save(string savepointName) => Run("SAVEPOINT", savepointName);

    public override void Release(string savepointName) => Run("RELEASE", savepointName);

    public override void Rollback(string savepointName) => Run("ROLLBACK TO", savepointName);

    public override void Commit() => Call.ResultOf(CommitAsync(_connection.BeginCall(isAsync: false)));

    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        CommitAsync(_connection.BeginCall(isAsync: true, cancellationToken)).AsTask();

    /// <summary>The transaction ends in any case, unless the call is cancelled beforehand. Returns whether it has written anything.</summary>
    public async ValueTask<bool> CommitAsync(Call call)
    {
        call.Token.ThrowIfCancellationRequested();
        try
        {
            WriteRequest write = Use(Writes);
            EndReads();
            if (write.Steps.Length > 0)
            {
                // Every member takes about as long as the draft has.
                TimeSpan limit = call.Limit + (3 * Stopwatch.GetElapsedTime(_start));
                Outcome outcome = await _lock.WriteAsync(write, call.Restart(limit) with { Token = default }).ConfigureAwait(false);
                Array.ForEach(outcome.Results, static result => result.Checked());
                _connection.OnWritten(outcome);
            }

            _isCommitted = true;
            return write.Steps.Length > 0;
        }
        finally
        {
            End();
        }
    }

    // After a commit that has failed there is nothing to roll back. But applications try it in the handler of that failure.
    public override void Rollback()
    {
        if (_isCommitted)
        {
            throw new InvalidOperationException("The transaction is committed, and cannot be rolled back.");
        }

        End();
    }

    public Exception? Explain(Exception error) => !_hasEnded && _view.WhyClosed is { } why ? Failures.LockLost(why) : null;

    public void OnProgress() => _lock.NoteUse();

    public void OnReaderClosed()
    {
    }

    protected override void Dispose(bool disposing)
    {
        End();
        base.Dispose(disposing);
    }

    private void Run(string verb, string savepoint) => Execute(SqlText.Of($"{verb} {Database.Quote(savepoint)}"), new());

    private RowReader Refuse(StateReader reader)
    {
        reader.Discard();
        throw Failures.TooLarge(_draft.Log.LeastBytes, _client.Link.Settings.MaxEntrySize);
    }

    private WriteRequest Writes()
    {
        if (_draft.FindOrphans() is { } table)
        {
            throw ResultCodes.ExceptionOf(
                ResultCodes.ForeignKey, $"FOREIGN KEY constraint failed: rows of {table} refer to missing rows. Correct or delete them first");
        }

        IReadOnlyList<DraftLog.Entry> entries = _draft.Log.Entries;
        return new([.. entries.Select(e => new Step(e.Sql, Array.ConvertAll(e.Names, name => name ?? ""), e.Values) { Context = e.Context })])
        {
            KeepsLock = _hold != _lock,
            ChangesSchema = entries.Any(static entry => entry.ChangesSchema),
        };
    }

    private T Use<T>(Func<T> work)
    {
        if (_hasEnded)
        {
            throw new InvalidOperationException("The transaction has ended.");
        }

        try
        {
            lock (_draft.Gate)
            {
                _lock.NoteUse();
                _draft.CheckAccess();
                return work();
            }
        }
        catch (Exception e) when (Explain(e) is { } explained)
        {
            throw explained;
        }
        finally
        {
            _lock.NoteUse();
        }
    }

    private void EndReads()
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            _lock.OnLost = null;
            _connection.OnTransactionEnded();
            _view.Return();
        }
    }

    private void End()
    {
        EndReads();
        _hold.Dispose();
    }
}
