using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// One open transaction of a connection. It holds the database's write lock, and runs its SQL on the <see cref="Draft"/> of its node's
/// turn, a private copy of the database. Its commit is one command, with which all members repeat its writes on the state that it has seen.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class ReplicatedTransaction : IReaderSource, IDisposable
{
    private readonly ReplicatedConnection _connection;
    private readonly DatabaseClient _client;

    /// <summary>
    /// The transaction's hold on the database's cluster-wide write lock. It is released after the rollback, or when the commit has its
    /// outcome.
    /// </summary>
    private readonly LockHold _hold;

    /// <summary>
    /// The pooled read connection that owns <see cref="_draft"/>, the transaction's private copy of the database. It is used to cancel
    /// running SQL, and to learn why the copy was closed. Once this transaction has ended, it serves the node's next one, and must not be
    /// used here.
    /// </summary>
    private readonly ClientView _view;

    /// <summary>
    /// The private copy of the database that the transaction reads and writes, borrowed from its node's turn (the period in which that node
    /// has the write lock). Once this transaction has ended, it serves the node's next one.
    /// </summary>
    private readonly Draft _draft;

    /// <summary>The transaction's named savepoints. They exist only in this node's private copy of the database.</summary>
    private readonly NestedTransaction _savepoints;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the transaction got the lock. Its duration extends the timeout of its commit, because
    /// members need about as long to repeat it.
    /// </summary>
    private readonly long _beganAt = Stopwatch.GetTimestamp();

    /// <summary>
    /// Begins a transaction on the draft (a private copy of the database) that came with its hold on the write lock. The draft takes over
    /// the connection's <c>changes()</c> and <c>last_insert_rowid()</c>. Within a migration, the writes have no limit on their work.
    /// </summary>
    private ReplicatedTransaction(ReplicatedConnection connection, DatabaseClient client, LockHold hold)
    {
        _connection = connection;
        _client = client;
        _hold = hold;
        _view = hold.View;
        _draft = hold.Draft;
        lock (_draft.Gate)
        {
            _draft.CheckAccess();
            _draft.Begin(followsSqlite: client.HasCurrentVersion, client.AllowsSeeds);
            _draft.Counters = connection.ClientState.Counters;
            _draft.IsUnlimited = hold.Kind == HoldKind.WithinMigration;
            _savepoints = new(new StateConnection { Session = _draft });
        }
    }

    /// <summary>
    /// True once the transaction has stopped using its private copy of the database: it is rolled back, or its commit is about to be sent.
    /// </summary>
    public bool HasEnded { get; private set; }

    /// <summary>
    /// True if this transaction's private copy of the database has served earlier transactions of this node, and holds their commits. The
    /// local member may not have applied those yet, so a trial run on its replica may have missed them.
    /// </summary>
    public bool HasEarlierCommits => _draft.HasCommits;

    /// <summary>
    /// Waits for the write lock, and begins a transaction on the private copy of the database that comes with it. If another thread closes
    /// that copy at this moment, the lock is released, and the error says that it was lost.
    /// </summary>
    public static async ValueTask<ReplicatedTransaction> BeginAsync(
        ReplicatedConnection connection, DatabaseClient client, CallContext call)
    {
        string signature = connection.ClientState.Functions.Signature;
        LockHold hold = await client.Lock.ForTransactionAsync(connection.Owner, signature, call).ConfigureAwait(false);
        try
        {
            return new ReplicatedTransaction(connection, client, hold);
        }
        catch (Exception e)
        {
            string? whyClosed = hold.View.WhyClosed;
            hold.EndTransaction(DraftEnd.RollBack);
            hold.Dispose();
            if (e is InvalidOperationException && whyClosed is not null)
            {
                throw Failures.LockLost(whyClosed);
            }

            throw;
        }
    }

    /// <summary>
    /// Runs SQL on the transaction's private copy of the database, and returns its reader. Its writes change only that copy, and are
    /// recorded for the commit. It throws as soon as they are certain to exceed the size limit of a write.
    /// </summary>
    public ReplicatedReader Execute(SqlText text, StateParameters parameters, CancellationToken token) => RunUnderGate(() =>
    {
        BeforeStep(token);
        _draft.Adopt(_connection.ClientState, text.Sql);
        StateReader rows = new(_draft, text.Sql, parameters);
        int limit = _client.MaxWriteBytes;
        if (_draft.Log.MinBytes > limit)
        {
            rows.Discard();
            throw Failures.TooLarge(_draft.Log.MinBytes, limit);
        }

        return new ReplicatedReader(rows, this, token);
    });

    /// <summary>
    /// Runs work directly on the draft (the transaction's private copy of the database), for a single write that runs as a transaction. The
    /// token interrupts its SQL. The work may take three times as long as the write's trial run without the lock did. Only then does the
    /// transaction begin to count as idle, which could cost it the lock.
    /// </summary>
    public T UseDraft<T>(Func<Draft, T> work, TimeSpan timeOfTrial, CancellationToken token) => RunUnderGate(() =>
    {
        BeforeStep(token);
        _hold.MarkActive(expected: 3 * timeOfTrial);
        return work(_draft);
    });

    /// <summary>True if the transaction has an open savepoint of that name.</summary>
    public bool HasSavepoint(string name) => _savepoints.HasSavepoint(KeyOf(name));

    /// <summary>True if the named savepoint is the transaction's outermost one, so that releasing it would leave none.</summary>
    public bool IsOutermost(string name) => _savepoints.IsOutermost(KeyOf(name));

    /// <summary>Creates a savepoint in the transaction's private copy of the database. Nothing is sent to other nodes.</summary>
    public void Save(string name) => RunUnderGate(() => _savepoints.Save(KeyOf(name)));

    /// <summary>Releases a savepoint and all later ones, and keeps their changes.</summary>
    public void Release(string name) => RunUnderGate(() => _savepoints.Release(KeyOf(name)));

    /// <summary>Undoes the changes since a savepoint, which stays open.</summary>
    public void RollBackTo(string name) => RunUnderGate(() => _savepoints.Rollback(KeyOf(name)));

    /// <summary>
    /// Makes the commit fail if the transaction leaves more rows that violate a foreign key than it has found. Called when the application
    /// turns foreign keys off within the transaction, which a plain file would ignore.
    /// </summary>
    public void RefuseNewOrphans() => RunUnderGate(() => _draft.ForeignKeys.RefuseNewOrphans());

    /// <summary>
    /// Commits: proposes the recorded writes as one command, waits for its outcome, and releases the lock. Without writes, nothing is
    /// proposed. The transaction ends even if this throws, unless the call was cancelled beforehand, or a foreign key is violated.
    /// </summary>
    public async ValueTask CommitAsync(CallContext call)
    {
        call.Token.ThrowIfCancellationRequested();
        TemporaryObjects? temporary = PrepareCommit();
        WriteRequest write = EndWithCommit();
        if (write.Steps is [])
        {
            RollBackAndReleaseLock();
        }
        else
        {
            await SendAndReleaseAsync(write, DraftEnd.Commit, call, timeOfTrial: TimeSpan.Zero).ConfigureAwait(false);
            _connection.OnWritten();
        }

        _connection.ClientState.Temporary = temporary ?? _connection.ClientState.Temporary;

        // All writers wait for the next transaction, and only this caller waits for its own continuation. So this yields its thread.
        if (_hold.HasLocalWaiters)
        {
            await call.YieldAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Ends a transaction that was begun for one single write, proposes its commit, waits for the outcome, and releases the write lock. It
    /// throws if the transaction has ended already.
    /// </summary>
    /// <param name="commit">The commit, made on a draft (a private copy) of the state that this transaction sees.</param>
    /// <param name="end">Whether the commit is from this transaction's draft, or from an earlier trial run on another one.</param>
    /// <param name="call">The call that waits.</param>
    /// <param name="timeOfTrial">How long the write has run before the transaction began. It extends the timeout.</param>
    public ValueTask SendAsync(WriteRequest commit, DraftEnd end, CallContext call, TimeSpan timeOfTrial) =>
        TryEnd() ? SendAndReleaseAsync(commit, end, call, timeOfTrial) : throw Ended();

    /// <summary>
    /// Returns the error "the lock is lost" in place of whatever the SQL has thrown, if the open transaction's copy of the database was
    /// closed, as after an eviction from the lock. Null keeps the original error.
    /// </summary>
    public Exception? TranslateError(Exception error) => !HasEnded && _view.WhyClosed is { } why ? Failures.LockLost(why) : null;

    /// <summary>
    /// Called before the transaction runs SQL. It marks the transaction as active, so that it does not lose the write lock for being idle,
    /// and lets the token interrupt that SQL. It throws if the transaction has ended.
    /// </summary>
    public void BeforeStep(CancellationToken token)
    {
        if (HasEnded)
        {
            throw new InvalidOperationException("The reader's transaction has ended. Read its rows before the commit.");
        }

        _hold.MarkActive();
        _view.SetCancellation(token);
    }

    /// <summary>
    /// Ends the connection's transaction if the failed statement has violated a constraint with <c>ON CONFLICT ROLLBACK</c>, as on a plain
    /// file.
    /// </summary>
    public void OnStatementFailed()
    {
        if (_draft.HasRolledBack && _connection.Transactions.Current == this)
        {
            _connection.Transactions.OnConflictRolledBack();
        }
    }

    /// <summary>Does nothing: the private copy of the database belongs to the transaction, and outlasts its readers.</summary>
    public void OnReaderClosed()
    {
    }

    /// <summary>
    /// Rolls the transaction back and releases the lock, unless it has ended. A commit that another thread has begun continues.
    /// </summary>
    public void Dispose()
    {
        if (TryEnd())
        {
            RollBackAndReleaseLock();
        }
    }

    private static InvalidOperationException Ended() => new("The transaction has ended.");

    /// <summary>
    /// Returns the name under which a savepoint is kept, with its non-ASCII letters escaped. <see cref="NestedTransaction"/> ignores the
    /// case of all letters, and SQLite only that of ASCII letters.
    /// </summary>
    private static string KeyOf(string savepoint) => Uri.EscapeDataString(savepoint);

    /// <summary>
    /// Prepares the commit: runs the open readers to their end, and checks the foreign keys. Returns the temporary objects that the
    /// connection has after the commit; null if no SQL has run. A failure rolls the transaction back, except for a violated foreign key: as
    /// on a plain file, the application may fix that and commit again.
    /// </summary>
    private TemporaryObjects? PrepareCommit()
    {
        bool hasFinishedReaders = false;
        try
        {
            _connection.FinishReadersOf(this);
            hasFinishedReaders = true;
            return RunUnderGate(_draft.Finish);
        }
        catch (Exception e) when (!hasFinishedReaders || e is not SqliteException { SqliteExtendedErrorCode: ResultCodes.ForeignKey })
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Runs work without a result on the transaction's private copy of the database, under that copy's mutex. It throws if the transaction
    /// has ended, or has lost the write lock.
    /// </summary>
    private void RunUnderGate(Action work) => RunUnderGate(() =>
    {
        work();
        return true;
    });

    /// <summary>
    /// Runs work on the draft (the transaction's private copy of the database) under the draft's mutex, after checking that the transaction
    /// is still open. It marks the transaction as active before and afterwards, because an idle one may lose the write lock. A draft that
    /// was closed meanwhile is reported as a lost lock.
    /// </summary>
    private T RunUnderGate<T>(Func<T> work)
    {
        _connection.Guard.Check();
        ThrowIfEnded();
        try
        {
            lock (_draft.Gate)
            {
                // Another thread of the application may have disposed the connection meanwhile.
                ThrowIfEnded();
                _hold.MarkActive();
                _draft.CheckAccess();
                return work();
            }
        }
        catch (Exception e) when (TranslateError(e) is { } translated)
        {
            throw translated;
        }
        catch (SqliteException)
        {
            OnStatementFailed();
            throw;
        }
        finally
        {
            _hold.MarkActive();
        }
    }

    private void ThrowIfEnded()
    {
        if (HasEnded)
        {
            throw Ended();
        }
    }

    /// <summary>
    /// Builds the commit request from the writes that the draft (the private copy of the database) has recorded, and ends the transaction.
    /// Both happen under the draft's mutex, so that the draft has exactly the writes that are sent. Nothing is proposed yet. A failure
    /// rolls the transaction back.
    /// </summary>
    private WriteRequest EndWithCommit()
    {
        try
        {
            return RunUnderGate(() =>
            {
                WriteRequest commit = WriteRequest.CommitOf(_draft, _client.Link.Settings.MaxEntrySize);
                return TryEnd() ? commit : throw Ended();
            });
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Marks the transaction as ended, and closes its readers. Returns true for one caller only, who then has to release the lock. So a
    /// commit and a rollback on two threads cannot both take effect, which would give the next transaction a copy of the database that
    /// lacks the commit.
    /// </summary>
    private bool TryEnd()
    {
        // The gate may belong to the next transaction by now.
        if (HasEnded)
        {
            return false;
        }

        lock (_draft.Gate)
        {
            if (HasEnded)
            {
                return false;
            }

            // On a plain file the counters belong to the connection, and so outlast both a commit and a rollback.
            if (_draft.Database.Handle != 0)
            {
                _connection.ClientState.Counters = _draft.Counters;
            }

            HasEnded = true;
            _draft.CloseReaders();
        }

        _connection.OnTransactionEnded();
        return true;
    }

    /// <summary>
    /// Undoes the transaction's changes to its private copy of the database, and releases its hold on the write lock. Nothing is proposed.
    /// </summary>
    private void RollBackAndReleaseLock()
    {
        using LockHold hold = _hold;
        hold.EndTransaction(DraftEnd.RollBack);
    }

    /// <summary>
    /// Gives the private copy of the database back for the node's next transaction, proposes the commit, and waits for its outcome. The
    /// hold on the write lock is released in any case. It refuses to drop or alter tables on a node whose data was restored as a copy for
    /// reading. Code that runs before its host has started must first confirm that it still has the start-up lock.
    /// </summary>
    private async ValueTask SendAndReleaseAsync(WriteRequest commit, DraftEnd end, CallContext call, TimeSpan timeOfTrial)
    {
        using LockHold hold = _hold;
        hold.EndTransaction(end);
        if (_client.Link.Definition.IsInCopy && commit.AltersTables)
        {
            throw new InvalidOperationException(
                $"No table is dropped or altered, because {Internal.Configuration.CopyMarker.Reason}. Start it without this migration, "
                + "or read its data with 'raftactors sqlite export --from'.");
        }

        StartupLock? startup = _client.Startup;
        using IDisposable? running = startup?.BeginCall();
        if (startup is not null)
        {
            await startup.ConfirmWriteAsync(call).ConfigureAwait(false);
        }

        // Every member needs about as long to repeat the writes as the draft has needed, so the timeout grows with that time.
        TimeSpan limit = call.Limit + (3 * (timeOfTrial + Stopwatch.GetElapsedTime(_beganAt)));
        Outcome outcome = await hold.WriteAsync(commit, call.Restart(limit)).ConfigureAwait(false);
        Array.ForEach(outcome.Results, static result => result.ThrowIfFailed());
    }
}
