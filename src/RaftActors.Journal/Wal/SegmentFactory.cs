using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using RaftActors.Disk;
using RaftActors.Journal.Storage;
using RaftActors.Storage;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Makes segment files: from dropped ones, from ones zeroed ahead in the background, or on the spot. A file whose blocks have been
/// written before is synced without a change to the file system's own records, which is what makes a commit cheap.
/// </summary>
internal sealed class SegmentFactory(IFileSystem files, string directory, WalSettings settings, Action<Thread> start)
{
    private const string SparePrefix = "spare-";
    private const string SpareExtension = ".tmp";

    // Zeroes go to the disk in pieces: a sync of the log that comes in between waits for one of them, not for a whole segment.
    private const int ZeroesPerSync = 4 * 1024 * 1024;

    // On a disk with space for fewer segments than this, the log grows in smaller steps and keeps no spare files. Otherwise it would take
    // the last space in one piece, and compaction would not give any back.
    private const int SegmentsInFreeSpace = 8;
    private const int SmallestStep = 512 * 1024;

    // Who fills segments faster than this makes few large writes; zeroing ahead would only write everything twice then.
    private static readonly TimeSpan TooFastToZero = TimeSpan.FromSeconds(1);

    // A disk without room is not asked again after every write.
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    // All streams wait while the writer does.
    private static readonly TimeSpan WriterTimeout = TimeSpan.FromMilliseconds(50);

    private readonly Lock _sync = new();
    private readonly Queue<string> _spares = new();

    // Spare files that could not be deleted. They may hold deleted events, so a purge must not forget them.
    private readonly Queue<string> _undeleted = new();
    private long _spareNumber;
    private Thread? _preparing;
    private long _begun = Stopwatch.GetTimestamp();
    private long? _failedAt;

    // A segment that has its name, which is not durable yet.
    private string? _unsynced;

    // Drawn ahead: the first draw loads a library, which would abort a process that has run out of file descriptors.
    private ulong _nextSalt = NewSalt();

    /// <summary>Takes over the spare files that an earlier run left; wrong ones are deleted.</summary>
    public void Adopt()
    {
        foreach (string path in files.List(directory).Where(IsSpare).Order(StringComparer.Ordinal).ToArray())
        {
            long length;
            using (IStorageFile file = files.Open(path, StorageMode.Read))
            {
                length = file.Length;
            }

            string name = Path.GetFileNameWithoutExtension(path)[SparePrefix.Length..];
            if (length == settings.SegmentSize && _spares.Count < settings.SpareSegments
                && long.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out long number))
            {
                _spareNumber = Math.Max(_spareNumber, number);
                _spares.Enqueue(path);
            }
            else
            {
                files.Delete(path);
            }
        }
    }

    /// <summary>The size of the next segment, unless a write needs more.</summary>
    public int NextCapacity()
    {
        int affordable = AffordableCapacity();
        lock (_sync)
        {
            return _spares.Count > 0 ? settings.SegmentSize : affordable;
        }
    }

    /// <summary>Creates and opens a segment. <see cref="FinishCreation"/> must succeed before anything is written to it.</summary>
    /// <exception cref="JournalFailedException">The segment may be there or not after a crash: nothing may be written any more, in front of it or into it.</exception>
    public Segment Create(ulong number, ulong firstLsn, ulong trimmedTo, int capacity, bool zeroed)
    {
        string? spare = null;
        lock (_sync)
        {
            if (capacity == settings.SegmentSize)
            {
                _spares.TryDequeue(out spare);
            }
        }

        try
        {
            if (spare is not null)
            {
                return Begin(spare, isNew: false);
            }
        }
        catch (IOException e) when (HeldFiles.MayBeHeld(e))
        {
            // It is not waited for, because a new file does as well.
        }

        return Begin(NewSpareName(), isNew: true);

        Segment Begin(string name, bool isNew)
        {
            IStorageFile? file = null;
            string path = Path.Combine(directory, SegmentHeader.FileName(number));
            (ulong salt, _nextSalt) = (_nextSalt, NewSalt());
            SegmentHeader header = new(number, firstLsn, salt, trimmedTo, capacity);
            try
            {
                file = isNew
                    ? MakeFile(name, capacity, zeroed)
                    : HeldFiles.Retry(name, () => files.Open(name, StorageMode.ReadWrite), TimeSpan.Zero);
                file.Write(header.ToBytes(), 0);
                if (settings.Fsync != FsyncMode.Off)
                {
                    file.Sync(metadata: true);
                }

                // No stream can write before the segment exists, so this wait delays nobody.
                HeldFiles.Retry(name, () => files.Rename(name, path), isNew ? null : TimeSpan.Zero);
                file.MovedTo(path);
                _unsynced = path;
                try
                {
                    FinishCreation();
                }
                catch (IOException)
                {
                    // The segment exists, so the log must go on in it. The first write tries again.
                }

                Volatile.Write(ref _begun, Stopwatch.GetTimestamp());
                return new Segment(header, path, file);
            }
            catch
            {
                file?.Dispose();
                Discard(name);
                throw;
            }
        }
    }

    /// <summary>Makes the name of the newest segment durable, unless it is already.</summary>
    /// <exception cref="IOException">There is no file descriptor to open the directory with. No sync was attempted.</exception>
    /// <exception cref="JournalFailedException">The sync has failed.</exception>
    public void FinishCreation()
    {
        if (_unsynced is not { } path)
        {
            return;
        }

        try
        {
            SyncDirectory();
            _unsynced = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !Shortages.IsOfFiles(e))
        {
            throw JournalFailedException.At(directory, path, e);
        }
    }

    /// <summary>Keeps the dropped segment's file for new use, or deletes it.</summary>
    public void Recycle(Segment segment, bool mayKeep)
    {
        segment.File.Dispose();
        bool isScarce = AffordableCapacity() < settings.SegmentSize;
        bool keep;
        lock (_sync)
        {
            while (isScarce && _spares.TryDequeue(out string? unused))
            {
                Discard(unused);
            }

            for (int left = _undeleted.Count; left > 0; left--)
            {
                Discard(_undeleted.Dequeue());
            }

            keep = mayKeep && !isScarce && segment.Header.Capacity == settings.SegmentSize && _spares.Count < settings.SpareSegments;
        }

        // A segment that is held stays, and the writer tries again later.
        if (!keep)
        {
            HeldFiles.Retry(segment.Path, () => files.Delete(segment.Path), TimeSpan.Zero);
            return;
        }

        string spare = NewSpareName();
        HeldFiles.Retry(segment.Path, () => files.Rename(segment.Path, spare), TimeSpan.Zero);
        lock (_sync)
        {
            _spares.Enqueue(spare);
        }
    }

    /// <summary>Returns why one of them is left, or null.</summary>
    public JournalException? DeleteSpares()
    {
        try
        {
            lock (_sync)
            {
                foreach (Queue<string> queue in (Queue<string>[])[_spares, _undeleted])
                {
                    for (; queue.TryPeek(out string? spare); queue.Dequeue())
                    {
                        HeldFiles.Retry(spare, () => files.Delete(spare), WriterTimeout);
                    }
                }
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new JournalException($"A spare file in {directory} cannot be deleted: {e.Message}", e);
        }
    }

    public void SyncDirectory()
    {
        if (settings.Fsync != FsyncMode.Off)
        {
            files.SyncDirectory(directory);
        }
    }

    /// <summary>Makes a file ahead, on a thread of its own, unless there is one already. Called when the newest segment is half full.</summary>
    public void PrepareAhead()
    {
        bool zeroed = Stopwatch.GetElapsedTime(Volatile.Read(ref _begun)) >= TooFastToZero;
        lock (_sync)
        {
            bool pauses = _failedAt is { } failed && Stopwatch.GetElapsedTime(failed) < PauseAfterFailure;
            if (_preparing is not null || _spares.Count > 0 || settings.SpareSegments == 0 || pauses)
            {
                return;
            }

            if (AffordableCapacity() < settings.SegmentSize)
            {
                _failedAt = Stopwatch.GetTimestamp();
                return;
            }

            Thread preparing = new(() => Prepare(zeroed)) { IsBackground = true, Name = "raft-wal-prepare" };
            try
            {
                start(preparing);
                _preparing = preparing;
            }
            catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
            {
                // A process that is out of threads or file descriptors; like a disk without room. Nobody may wait for a thread that never ran.
                _failedAt = Stopwatch.GetTimestamp();
            }
        }
    }

    /// <summary>Waits for the background thread, so that no file is made any more.</summary>
    public void Stop()
    {
        Thread? preparing;
        lock (_sync)
        {
            preparing = _preparing;
        }

        preparing?.Join();
    }

    private static ulong NewSalt() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));

    private static bool IsSpare(string path)
    {
        string name = Path.GetFileName(path);
        return name.StartsWith(SparePrefix, StringComparison.Ordinal) && name.EndsWith(SpareExtension, StringComparison.Ordinal);
    }

    private int AffordableCapacity() => files.FreeBytes(directory) is { } free
        ? (int)Math.Min(settings.SegmentSize, Math.Max(SmallestStep, (free / SegmentsInFreeSpace) & ~4095L))
        : settings.SegmentSize;

    private void Prepare(bool zeroed)
    {
        string spare = NewSpareName();
        try
        {
            MakeFile(spare, settings.SegmentSize, zeroed).Dispose();
            lock (_sync)
            {
                _spares.Enqueue(spare);
                _preparing = null;
                _failedAt = null;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Only an attempt: when the segment is needed and there is still no room, the writer says so.
            Discard(spare);
            lock (_sync)
            {
                _preparing = null;
                _failedAt = Stopwatch.GetTimestamp();
            }
        }
    }

    private IStorageFile MakeFile(string path, int capacity, bool zeroed)
    {
        IStorageFile file = files.Open(path, StorageMode.CreateNew);
        try
        {
            file.Allocate(capacity);
            if (zeroed)
            {
                byte[] zeroes = new byte[Math.Min(capacity, 1024 * 1024)];
                for (long at = 0; at < capacity; at += zeroes.Length)
                {
                    file.Write(zeroes.AsSpan(0, (int)Math.Min(zeroes.Length, capacity - at)), at);
                    if (settings.Fsync != FsyncMode.Off && (at + zeroes.Length) % ZeroesPerSync == 0)
                    {
                        file.Sync(metadata: false);
                    }
                }

                if (settings.Fsync != FsyncMode.Off)
                {
                    file.Sync(metadata: true);
                }
            }

            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private string NewSpareName() => Path.Combine(
        directory, string.Create(CultureInfo.InvariantCulture, $"{SparePrefix}{Interlocked.Increment(ref _spareNumber):d8}{SpareExtension}"));

    private void Discard(string path)
    {
        try
        {
            files.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            lock (_sync)
            {
                _undeleted.Enqueue(path);
            }
        }
    }
}
