using System.Collections.Concurrent;

namespace RaftActors.Journal.Snapshots;

/// <summary>A thread of its own for work that waits for the disk, one piece after the other.</summary>
/// <remarks>
/// The thread starts with the first piece. Starting it needs file descriptors: when they have run out, that piece fails and the next one
/// tries again, whereas a plugin that failed in its start would never be created again.
/// </remarks>
internal sealed class WorkThread(string name) : IDisposable
{
    private readonly BlockingCollection<Action> _work = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _sync = new();
    private bool _isStarted;
    private bool _isDisposed;

    /// <summary>Done when it is disposed and has done its last piece.</summary>
    public Task Ended => _ended.Task;

    public Task<T> Do<T>(Func<T> work)
    {
        TaskCompletionSource<T> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            EnsureStarted();
            _work.Add(() =>
            {
                try
                {
                    done.SetResult(work());
                }
                catch (Exception e)
                {
                    done.SetException(e);
                }
            });
        }
        catch (OutOfMemoryException e)
        {
            done.SetException(new JournalException($"The snapshot store cannot start its thread: {e.Message}", e));
        }
        catch (InvalidOperationException e)
        {
            done.SetException(new JournalException("The snapshot store is closed.", e));
        }

        return done.Task;
    }

    /// <summary>Ends the thread when what waits is done.</summary>
    public void Dispose()
    {
        lock (_sync)
        {
            _isDisposed = true;
            _work.CompleteAdding();
            if (!_isStarted)
            {
                _ended.TrySetResult();
            }
        }
    }

    private void EnsureStarted()
    {
        lock (_sync)
        {
            if (!_isStarted && !_isDisposed)
            {
                new Thread(Run) { IsBackground = true, Name = name }.Start();
                _isStarted = true;
            }
        }
    }

    private void Run()
    {
        foreach (Action work in _work.GetConsumingEnumerable())
        {
            work();
        }

        _work.Dispose();
        _ended.SetResult();
    }
}
