using System.Diagnostics;
using RaftActors.Journal.Storage;
using RaftActors.Storage;

namespace RaftActors.Journal.Wal;

/// <content>How the log is opened and closed.</content>
internal sealed partial class LogWriter
{
    /// <summary>The name of the file in the log's directory whose lock keeps other processes and journals out.</summary>
    public const string LockFile = "wal.lock";

    /// <summary>
    /// Takes the exclusive lock of a log's directory, and retries until <paramref name="timeout"/>. Dispose the result to release it.
    /// </summary>
    /// <exception cref="JournalInUseException">Somebody else has the directory.</exception>
    public static IDisposable TakeLock(IFileSystem files, string directory, TimeSpan timeout)
    {
        string path = Path.Combine(directory, LockFile);
        long begin = Stopwatch.GetTimestamp();
        while (true)
        {
            if (files.TryLock(path) is { } taken)
            {
                return taken;
            }

            if (Stopwatch.GetElapsedTime(begin) >= timeout)
            {
                throw new JournalInUseException(
                    $"The journal in {directory} is in use: another process, or another journal in this one, has the lock {path}. "
                    + "If its node is running, stop that first.");
            }

            Thread.Sleep(20);
        }
    }

    /// <summary>Locks the directory and rebuilds the index from the segments, or creates the first segment of a new log.</summary>
    private void Open()
    {
        Dependencies.Preload();
        _files.CreateDirectory(_settings.Directory);
        _directoryLock = TakeLock(_files, _settings.Directory, _settings.LockTimeout);
        _factory.Adopt();
        long begin = Stopwatch.GetTimestamp();
        LogContent content = LogReader.Read(_files, _settings.Directory, StorageMode.ReadWrite);
        _state = content.State;
        _buffer.NextLsn = content.NextLsn;
        if (content.Last is null)
        {
            Activate(_factory.Create(1, content.NextLsn, 0, _factory.NextCapacity(), zeroed: true));
            _state.OldestSegment = 1;
            return;
        }

        _active = content.Last;
        _buffer.SwitchTo(_active);
        RecoverTail(content);
        _report(LogLine.Opened(
            _settings.Directory, content.Records, _state.Streams.Count, _state.Segments.Count, Stopwatch.GetElapsedTime(begin)));
        DropTrimmed();
    }

    /// <summary>
    /// Prepares the last segment for appends after a start. It wipes what is left of a torn write, and makes the last intact write durable:
    /// that may be only in the page cache, and readers are about to see it.
    /// </summary>
    private void RecoverTail(LogContent content)
    {
        if (content.Cut is { } cut)
        {
            _report(LogLine.TornWrite(cut.File, cut.Offset));
        }

        // Intact records after the torn one must not look like the continuation of what is written in its place.
        if (content.LeftoverEnd > _active.End)
        {
            _active.File.Write(new byte[content.LeftoverEnd - _active.End], _active.End);
        }

        if (_settings.Fsync != FsyncMode.Off)
        {
            // The last write may be one whose sync failed. The kernel then treats its pages as clean: readers see them, but no sync writes
            // them. So it is written again, from the bytes that were verified. Every earlier write was durable before this one began.
            _active.File.Write(content.LastWrite, _active.End - content.LastWrite.Length);
            _active.File.Sync(metadata: true);
            _factory.SyncDirectory();
        }
    }

    /// <summary>
    /// The last step of the writer's thread: fails the requests that are still open, closes all files, and unlocks the directory.
    /// </summary>
    private void Close()
    {
        _factory.Stop();
        List<Request> late;
        lock (_gate)
        {
            _isClosing = true;
            late = _queue;
            _queue = [];
        }

        JournalException closed = new($"The journal in {_settings.Directory} is closed.");
        late.ForEach(r => r.Fail(closed));
        _purge.End(closed);
        lock (_state.Gate)
        {
            LogReader.Close(_state);
        }

        _blockWriter?.Dispose();
        _directoryLock?.Dispose();
        _closed.TrySetResult();
    }
}
