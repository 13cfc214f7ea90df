using System.Data;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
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
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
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
        (held.OnLost, view.IsUnderLock) = (view.Close, held.Refusal is null);
        _draft = view.TryBeginDraft() ?? throw Failures.LockLost(view.WhyClosed);
        _draft.Counters = connection.Counters;
        _draft.FollowsSqlite = client.HasCurrentVersion;
        _draft.IsUnlimited = IsInMigration;
        _savepoints = new(new StateConnection { Session = _draft });
        if (connection.IsLegacyAlter)
        {
            Use(() => _draft.IsLegacyAlter = true);
        }
    }

    public override IsolationLevel IsolationLevel => IsolationLevel.Serializable;

    public override bool SupportsSavepoints => true;

    protected override DbConnection? DbConnection => _hasEnded ? null : _connection;

    private bool IsInMigration => _hold != _lock;

    public static async ValueTask<ReplicatedTransaction> BeginAsync(ReplicatedConnection connection, DatabaseClient client, Call call)
    {
        WriteLock? migration = WriteLock.OfMigration(client);
        WriteLock held = migration ?? await WriteLock.ForTransactionAsync(client, connection.Owner, call).ConfigureAwait(false);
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

    public ReplicatedReader Execute(SqlText text, StateParameters parameters, CancellationToken token) => Use(() =>
    {
        BeforeStep(token);
        if (text is { IsUpkeep: true, Verb: "" })
        {
            return new ReplicatedReader(new ResultReader(StepResult.Unchanged));
        }

        RowReader rows = text.Savepoint() is { } name ? ChangeSavepoint(text.Verb, name) : new StateReader(_draft, text.Sql, parameters);
        int limit = _client.Link.Settings.MaxEntrySize;
        if (rows is StateReader && _draft.Log.LeastBytes > limit)
        {
            rows.Discard();
            throw Failures.TooLarge(_draft.Log.LeastBytes, limit);
        }

        return new ReplicatedReader(rows, this, token);
    });

    /// <summary>Runs work on the draft itself. It may take as long as its trial suggests, and the token interrupts its SQL.</summary>
    public T UseDraft<T>(Func<Draft, T> work, TimeSpan timeOfTrial, CancellationToken token) => Use(() =>
    {
        BeforeStep(token);
        _lock.NoteUse(expected: 3 * timeOfTrial);
        return work(_draft);
    });

    public override void Save(string savepointName) => Use(() => ChangeSavepoint("SAVEPOINT", savepointName));

    public override void Release(string savepointName) => Use(() => ChangeSavepoint("RELEASE", savepointName));

    public override void Rollback(string savepointName) => Use(() => ChangeSavepoint("ROLLBACK", savepointName));

    public override void Commit() => Call.ResultOf(CommitAsync(_connection.BeginCall(isAsync: false, CancellationToken.None)));

    public override Task CommitAsync(CancellationToken cancellationToken = default) =>
        CommitAsync(_connection.BeginCall(isAsync: true, cancellationToken)).AsTask();

    /// <summary>It ends the transaction, unless the call is cancelled beforehand. Returns whether it has written anything.</summary>
    public async ValueTask<bool> CommitAsync(Call call)
    {
        call.Token.ThrowIfCancellationRequested();
        try
        {
            _connection.FinishReadersOf(this);
            WriteRequest write = Use(() => WriteRequest.CommitOf(_draft, _client.Link.Settings.MaxEntrySize));
            if (write.Steps.Length > 0)
            {
                await SendAsync(write, call, timeOfTrial: TimeSpan.Zero).ConfigureAwait(false);
                _connection.OnWritten();
            }

            _isCommitted = true;
            return write.Steps.Length > 0;
        }
        finally
        {
            End();
        }
    }

    /// <summary>Ends the transaction's reads, and sends the commit of a draft of its state.</summary>
    /// <param name="commit">The commit.</param>
    /// <param name="call">The call that waits.</param>
    /// <param name="timeOfTrial">How long that draft has run before the transaction began.</param>
    public async ValueTask SendAsync(WriteRequest commit, Call call, TimeSpan timeOfTrial)
    {
        EndReads();

        // Every member takes about as long as the draft has.
        TimeSpan limit = call.Limit + (3 * (timeOfTrial + Stopwatch.GetElapsedTime(_start)));
        Outcome outcome = await _lock.WriteAsync(commit with { KeepsLock = IsInMigration }, call.Restart(limit) with { Token = default })
            .ConfigureAwait(false);
        Array.ForEach(outcome.Results, static result => result.Checked());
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

    public void BeforeStep(CancellationToken token)
    {
        if (_hasEnded)
        {
            throw new InvalidOperationException("The reader's transaction has ended. Read its rows before the commit.");
        }

        _lock.NoteUse();
        _view.Watch(token);
    }

    public void OnReaderClosed()
    {
    }

    protected override void Dispose(bool disposing)
    {
        End();
        base.Dispose(disposing);
    }

    private ResultReader ChangeSavepoint(string verb, string name)
    {
        ArgumentNullException.ThrowIfNull(name);

        // The savepoints ignore the case of all letters, and SQLite only that of ASCII.
        string key = Uri.EscapeDataString(name);
        if (verb == "SAVEPOINT")
        {
            _savepoints.Save(key);
        }
        else if (!_savepoints.HasSavepoint(key))
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, $"no such savepoint: {name}");
        }
        else if (verb == "RELEASE")
        {
            _savepoints.Release(key);
        }
        else
        {
            _savepoints.Rollback(key);
        }

        return new ResultReader(StepResult.Unchanged);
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
            KeepConnectionState();
            _connection.OnTransactionEnded();
            _view.Return();
        }
    }

    // On a plain file these belong to the connection, and so outlast both a commit and a rollback.
    private void KeepConnectionState()
    {
        lock (_draft.Gate)
        {
            if (_draft.Database.Handle != 0)
            {
                _connection.Counters = _draft.Counters;
                _connection.IsLegacyAlter = _draft.IsLegacyAlter;
            }
        }
    }

    private void End()
    {
        EndReads();
        _hold.Dispose();
    }
}
