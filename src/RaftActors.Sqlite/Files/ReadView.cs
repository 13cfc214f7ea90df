using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>A connection that reads in the background. Its token closes it at any time, and has done so when Cancel returns.</summary>
internal sealed class ReadView : IDisposable
{
    private readonly Lock _gate = new();
    private readonly FailureLatch _failure;
    private readonly Database _db;
    private readonly CancellationTokenRegistration _registration;
    private volatile bool _isClosing;
    private IDisposable? _dependent;

    public unsafe ReadView(
        string file, StoreOptions options, FailureLatch failure, CancellationToken closing, bool opensForWriting = false)
    {
        _failure = failure;
        _db = new Database(file, opensForWriting ? Database.ReadWrite : Database.ReadOnly, options.Vfs);
        Sqlite3.sqlite3_progress_handler(_db.Handle, 10_000, (delegate* unmanaged[Cdecl]<nint, int>)&OnProgress, _db.StateFor(this));
        _registration = closing.Register(Close);
    }

    /// <summary>Damage is recorded as the store's failure. Other errors concern only this piece of work.</summary>
    /// <exception cref="OperationCanceledException">The view is closed.</exception>
    public T Use<T>(Func<Database, T> work)
    {
        lock (_gate)
        {
            try
            {
                return _isClosing ? throw new OperationCanceledException() : work(_db);
            }
            catch (SqliteException) when (_isClosing)
            {
                throw new OperationCanceledException();
            }
            catch (Exception e) when ((e is SqliteException error ? ResultCodes.AsFailure(error) : e) is InvalidDataException damage)
            {
                _failure.Record(damage);
                throw damage;
            }
        }
    }

    /// <inheritdoc cref="Use{T}"/>
    public void Use(Action<Database> work) => Use(db =>
    {
        work(db);
        return true;
    });

    /// <summary>Creates something that must be disposed before the connection, in place of the previous one.</summary>
    public T Own<T>(Func<Database, T> create)
        where T : IDisposable => Use(db =>
        {
            Interlocked.Exchange(ref _dependent, null)?.Dispose();
            return (T)(_dependent = create(db));
        });

    public void Dispose()
    {
        // In this order, a concurrent Cancel either waits for the connection to close, or finds it closed.
        Close();
        _registration.Dispose();
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnProgress(nint state) => Database.Target<ReadView>(state)._isClosing ? 1 : 0;

    private void Close()
    {
        _isClosing = true;
        lock (_gate)
        {
            _dependent?.Dispose();
            _dependent = null;
            _db.Dispose();
        }
    }
}
