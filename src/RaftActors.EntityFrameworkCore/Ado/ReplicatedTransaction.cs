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
/// A transaction holds the database's write lock, and runs on the <see cref="Draft"/> of its node's turn. Its commit is one command, which
/// repeats its writes on the state that it has seen.
/// </summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see Call.")]
internal sealed class ReplicatedTransaction : IReaderSource, IDisposable
{
    private readonly ReplicatedConnection _connection;
    private readonly DatabaseClient _client;
    private readonly LockHold _hold;

    // Once it has ended, these serve the node's next transaction.
    private readonly ClientView _view;
    private readonly Draft _draft;
    private readonly NestedTransaction _savepoints;
    private readonly long _start = Stopwatch.GetTimestamp();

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
            _draft.Begin(followsSqlite: client.HasCurrentVersion);
            _draft.Counters = connection.Client.Counters;
            _draft.IsUnlimited = hold.Kind == HoldKind.WithinMigration;
            _savepoints = new(new StateConnection { Session = _draft });
        }
    }

    public bool HasEnded { get; private set; }

    /// <inheritdoc cref="Draft.HasCommits"/>
    public bool FollowsCommits => _draft.HasCommits;

    public static async ValueTask<ReplicatedTransaction> BeginAsync(ReplicatedConnection connection, DatabaseClient client, Call call)
    {
        string signature = connection.Client.Functions.Signature;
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

    public ReplicatedReader Execute(SqlText text, StateParameters parameters, CancellationToken token) => Use(() =>
    {
        BeforeStep(token);
        _draft.Adopt(_connection.Client, text.Sql);
        StateReader rows = new(_draft, text.Sql, parameters);
        int limit = _client.MaxWriteBytes;
        if (_draft.Log.LeastBytes > limit)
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
        _hold.NoteUse(expected: 3 * timeOfTrial);
        return work(_draft);
    });

    public bool HasSavepoint(string name) => _savepoints.HasSavepoint(KeyOf(name));

    /// <inheritdoc cref="NestedTransaction.IsOutermost"/>
    public bool IsOutermost(string name) => _savepoints.IsOutermost(KeyOf(name));

    public void Save(string name) => Use(() => _savepoints.Save(KeyOf(name)));

    public void Release(string name) => Use(() => _savepoints.Release(KeyOf(name)));

    public void RollBackTo(string name) => Use(() => _savepoints.Rollback(KeyOf(name)));

    /// <inheritdoc cref="ForeignKeyCheck.RefuseNewOrphans"/>
    public void RefuseNewOrphans() => Use(() => _draft.ForeignKeys.RefuseNewOrphans());

    /// <summary>It ends the transaction, unless the call is cancelled beforehand, or a foreign key is violated.</summary>
    public async ValueTask CommitAsync(Call call)
    {
        call.Token.ThrowIfCancellationRequested();
        TemporaryObjects? temporary = Finish();
        WriteRequest write = EndWithCommit();
        if (write.Steps is [])
        {
            Release();
        }
        else
        {
            await SendAndReleaseAsync(write, DraftEnd.Commit, call, timeOfTrial: TimeSpan.Zero).ConfigureAwait(false);
            _connection.OnWritten();
        }

        _connection.Client.Temporary = temporary ?? _connection.Client.Temporary;

        // All writers wait for the next transaction, and only this caller for the rest of its own request. So the next gets this thread.
        if (_hold.HasFollowers)
        {
            await call.YieldAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Ends the transaction of a single write, and sends the commit of a draft of its state.</summary>
    /// <param name="commit">The commit.</param>
    /// <param name="end">Whether the commit is from this transaction's draft, or from a trial.</param>
    /// <param name="call">The call that waits.</param>
    /// <param name="timeOfTrial">How long that draft has run before the transaction began.</param>
    public ValueTask SendAsync(WriteRequest commit, DraftEnd end, Call call, TimeSpan timeOfTrial) =>
        TryEnd() ? SendAndReleaseAsync(commit, end, call, timeOfTrial) : throw Ended();

    public Exception? Explain(Exception error) => !HasEnded && _view.WhyClosed is { } why ? Failures.LockLost(why) : null;

    public void BeforeStep(CancellationToken token)
    {
        if (HasEnded)
        {
            throw new InvalidOperationException("The reader's transaction has ended. Read its rows before the commit.");
        }

        _hold.NoteUse();
        _view.Watch(token);
    }

    /// <summary>As on a plain file, a conflict with the resolution ROLLBACK ends the connection's transaction.</summary>
    public void OnStatementFailed()
    {
        if (_draft.HasRolledBack && _connection.Transactions.Current == this)
        {
            _connection.Transactions.OnConflictRolledBack();
        }
    }

    public void OnReaderClosed()
    {
    }

    /// <summary>Rolls it back, unless it has ended. A commit that another thread has begun goes on.</summary>
    public void Dispose()
    {
        if (TryEnd())
        {
            Release();
        }
    }

    private static InvalidOperationException Ended() => new("The transaction has ended.");

    // The savepoints ignore the case of all letters, and SQLite only that of ASCII.
    private static string KeyOf(string savepoint) => Uri.EscapeDataString(savepoint);

    /// <summary>As on a plain file, the application may mend a violated foreign key, and commit again.</summary>
    private TemporaryObjects? Finish()
    {
        bool hasFinishedReaders = false;
        try
        {
            _connection.FinishReadersOf(this);
            hasFinishedReaders = true;
            return Use(_draft.Finish);
        }
        catch (Exception e) when (!hasFinishedReaders || e is not SqliteException { SqliteExtendedErrorCode: ResultCodes.ForeignKey })
        {
            Dispose();
            throw;
        }
    }

    private void Use(Action work) => Use(() =>
    {
        work();
        return true;
    });

    private T Use<T>(Func<T> work)
    {
        _connection.Guard.Check();
        ThrowIfEnded();
        try
        {
            lock (_draft.Gate)
            {
                // Another thread of the application may have disposed the connection meanwhile.
                ThrowIfEnded();
                _hold.NoteUse();
                _draft.CheckAccess();
                return work();
            }
        }
        catch (Exception e) when (Explain(e) is { } explained)
        {
            throw explained;
        }
        catch (SqliteException)
        {
            OnStatementFailed();
            throw;
        }
        finally
        {
            _hold.NoteUse();
        }
    }

    private void ThrowIfEnded()
    {
        if (HasEnded)
        {
            throw Ended();
        }
    }

    /// <summary>Takes the commit and ends the transaction at once, so that the draft has exactly the writes that are sent.</summary>
    private WriteRequest EndWithCommit()
    {
        try
        {
            return Use(() =>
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
    /// Ends its use of the draft. True for one caller only, who then has to release the hold. So a commit and a rollback on two threads
    /// cannot both take effect, which would give the next transaction a draft that lacks the commit.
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
                _connection.Client.Counters = _draft.Counters;
            }

            HasEnded = true;
            _draft.CloseReaders();
        }

        _connection.OnTransactionEnded();
        return true;
    }

    private void Release()
    {
        using LockHold hold = _hold;
        hold.EndTransaction(DraftEnd.RollBack);
    }

    private async ValueTask SendAndReleaseAsync(WriteRequest commit, DraftEnd end, Call call, TimeSpan timeOfTrial)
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
        await (startup?.ConfirmWriteAsync(call) ?? default).ConfigureAwait(false);

        // Every member takes about as long as the draft has.
        TimeSpan limit = call.Limit + (3 * (timeOfTrial + Stopwatch.GetElapsedTime(_start)));
        Outcome outcome = await hold.WriteAsync(commit, call.Restart(limit)).ConfigureAwait(false);
        Array.ForEach(outcome.Results, static result => result.Checked());
    }
}
