using System.Collections.Concurrent;
using Akka.Actor;

namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>What the streams of a node share to find a call that kills the process. Thread-safe.</summary>
internal sealed class NodeCrashes : IDisposable
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<NodeId, CrashFile> _files = new();
    private readonly ConcurrentQueue<(CrashFile File, CrashRecord Record)> _changed = new();
    private readonly IScheduler _scheduler;
    private readonly Func<NodeId, Stream> _open;
    private readonly Action<Exception> _onError;
    private bool _isWriteDue;

    /// <param name="scheduler">The node's.</param>
    /// <param name="open">Opens the <see cref="CrashFile"/> of a node ID, without a buffer.</param>
    /// <param name="onError">Gets the first error of each file.</param>
    public NodeCrashes(IScheduler scheduler, Func<NodeId, Stream> open, Action<Exception> onError) =>
        (_scheduler, _open, _onError, Turns) = (scheduler, open, onError, new SuspectTurns(Schedule));

    public SuspectTurns Turns { get; }

    public CrashFile FileOf(NodeId node) => _files.GetOrAdd(node, id => new CrashFile(() => _open(id), _onError));

    /// <summary>Has the record written within a second, on another thread. The caller holds its gate.</summary>
    public void WriteLater(CrashFile file, CrashRecord record)
    {
        if (!record.IsQueued)
        {
            record.IsQueued = true;
            _changed.Enqueue((file, record));
            ScheduleWrite();
        }
    }

    public void Dispose() => Array.ForEach([.. _files.Values], static file => file.Dispose());

    private void ScheduleWrite()
    {
        if (!_changed.IsEmpty && !Interlocked.Exchange(ref _isWriteDue, true))
        {
            Schedule(WriteInterval, () => _ = Task.Run(WriteChanged));
        }
    }

    /// <summary>One at a time, so a disk that stalls holds one thread.</summary>
    private void WriteChanged()
    {
        for (int left = _changed.Count; left > 0 && _changed.TryDequeue(out (CrashFile File, CrashRecord Record) next); left--)
        {
            lock (next.Record.Gate)
            {
                next.Record.IsQueued = false;
            }

            next.File.Write(next.Record);
        }

        Interlocked.Exchange(ref _isWriteDue, false);
        ScheduleWrite();
    }

    private void Schedule(TimeSpan delay, Action action)
    {
        try
        {
            _scheduler.Advanced.ScheduleOnce(delay, action);
        }
        catch (SchedulerException)
        {
            // The actor system is terminating.
        }
    }
}
