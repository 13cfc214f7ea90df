using RaftActors.Threads;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Runs the reads of a log in the order of their arrival, on threads that end when none waits. A leader must bring its followers up to date
/// also while the application has exhausted the thread pool. Thread-safe.
/// </summary>
internal sealed class ReadThreads(int maxThreads)
{
    private readonly Lock _gate = new();
    private readonly Queue<(Action Read, TaskCompletionSource Done)> _waiting = new();
    private int _running;

    public Task RunAsync(Action read)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            _waiting.Enqueue((read, done));
            if (_running == maxThreads)
            {
                return done.Task;
            }

            _running++;
        }

        try
        {
            _ = OwnThread.Run(Work);
        }
        catch (TaskSchedulerException)
        {
            // Starting a thread needs file descriptors.
            _ = Task.Run(Work);
        }

        return done.Task;
    }

    private void Work()
    {
        while (Take() is var (read, done))
        {
            try
            {
                read();
                done.SetResult();
            }
            catch (Exception e)
            {
                done.SetException(e);
            }
        }
    }

    private (Action Read, TaskCompletionSource Done)? Take()
    {
        lock (_gate)
        {
            if (_waiting.Count > 0)
            {
                return _waiting.Dequeue();
            }

            _running--;
            return null;
        }
    }
}
