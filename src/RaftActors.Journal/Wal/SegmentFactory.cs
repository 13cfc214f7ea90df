using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using RaftActors.Disk;
using RaftActors.Journal.Storage;
using RaftActors.Storage;

namespace RaftActors.Journal.Wal;

/// <summary>
/// Provides the <see cref="LogWriter"/> with segment files: recycled from dropped segments, zeroed ahead in the background, or created on
/// the spot. A file whose blocks have been written before is synced without a change to the file system's metadata, which makes a commit
/// cheap.
/// </summary>
internal sealed class SegmentFactory(IFileSystem files, string directory, WalSettings settings, Action<Thread> start)
{
    /// <summary>Begins the name of a spare file: a recycled or prepared file that is not a segment yet.</summary>
    private const string SparePrefix = "spare-";

    /// <summary>Ends the name of a spare file, so that it is never mistaken for a segment.</summary>
    private const string SpareExtension = ".tmp";

    /// <summary>
    /// The bytes of zeroes written between two syncs while a file is prepared. A sync of the log that comes in between then waits for this
    /// much, and not for a whole segment.
    /// </summary>
    private const int ZeroesPerSync = 4 * 1024 * 1024;

    /// <summary>
    /// On a disk with free space for fewer segments than this, the log makes smaller segments and keeps no spare files. Otherwise it would
    /// take the last space at once, and compaction would not give any back.
    /// </summary>
    private const int SegmentsInFreeSpace = 8;

    /// <summary>The smallest size in bytes to which new segments shrink when the disk is nearly full.</summary>
    private const int MinCapacity = 512 * 1024;

    /// <summary>
    /// If half a segment fills in less than this time, the next file is not zeroed ahead. Such a load makes few large writes, and zeroing
    /// would only write everything twice.
    /// </summary>
    private static readonly TimeSpan TooFastToZero = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long no spare file is prepared after a failed attempt, so that a full disk is not tried again after every write.
    /// </summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a purge retries deleting a spare file that another program holds. It is short, because all streams wait meanwhile.
    /// </summary>
    private static readonly TimeSpan WriterTimeout = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Guards the spare files and the state of their preparation, which the writer's thread shares with the preparing thread.
    /// </summary>
    private readonly Lock _gate = new();

    /// <summary>The paths of the spare files: recycled or prepared files of full segment size, which become the next segments.</summary>
    private readonly Queue<string> _spares = new();

    /// <summary>
    /// The paths of spare files that could not be deleted. They may hold deleted events, so a purge must not forget them.
    /// </summary>
    private readonly Queue<string> _undeleted = new();

    /// <summary>
    /// The counter that makes the names of spare files unique: the number in the newest such name. Spare files are recycled or prepared
    /// files that become the next segments.
    /// </summary>
    private long _spareNumber;

    /// <summary>The background thread that is creating a spare file; null while none is.</summary>
    private Thread? _preparing;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the newest segment, or else this factory, was created. It shows how fast segments
    /// fill: under heavy load, the next file is not filled with zeroes ahead.
    /// </summary>
    private long _lastCreatedAt = Stopwatch.GetTimestamp();

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which preparing a spare file last failed or lacked space; null after a success. For a short
    /// while after it, no new attempt is made.
    /// </summary>
    private long? _failedAt;

    /// <summary>
    /// The path of the newest segment while its directory entry is not synced yet; otherwise null. Nothing may be written to that segment
    /// until <see cref="FinishCreation"/> succeeds.
    /// </summary>
    private string? _unsyncedPath;

    /// <summary>
    /// The salt of the next segment: a random number that goes into the checksums of its records. It is generated ahead, because the first
    /// use of the generator loads a library, which would abort a process that has run out of file descriptors.
    /// </summary>
    private ulong _nextSalt = NewSalt();

    /// <summary>
    /// Called when the log is opened. Takes over the spare files (recycled or prepared files for future segments) that an earlier run left,
    /// and deletes those of the wrong size or name, or beyond <c>spare-segments</c>.
    /// </summary>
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

    /// <summary>
    /// Returns the size in bytes of the next segment, unless a write needs more: <c>segment-size</c>, or less if there is no spare file and
    /// the disk is nearly full.
    /// </summary>
    public int NextCapacity()
    {
        int affordable = AffordableCapacity();
        lock (_gate)
        {
            return _spares.Count > 0 ? settings.SegmentSize : affordable;
        }
    }

    /// <summary>
    /// Creates and opens a segment, from a spare file if there is one of that capacity. <see cref="FinishCreation"/> must succeed before
    /// anything is written to it. <paramref name="zeroed"/> says whether a new file is filled with zeroes first.
    /// </summary>
    /// <exception cref="JournalFailedException">
    /// The segment may or may not exist after a crash, so nothing may be written any more, before it or into it.
    /// </exception>
    public Segment Create(ulong number, ulong firstLsn, ulong trimmedTo, int capacity, bool zeroed)
    {
        string? spare = null;
        lock (_gate)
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
                return MakeSegment(spare, NewHeader(), isNewFile: false, zeroed);
            }
        }
        catch (IOException e) when (HeldFiles.MayBeHeld(e))
        {
            // Another program holds the spare file. A new file does as well, so there is no need to wait.
        }

        return MakeSegment(NewSpareName(), NewHeader(), isNewFile: true, zeroed);

        SegmentHeader NewHeader()
        {
            ulong salt = _nextSalt;
            _nextSalt = NewSalt();
            return new SegmentHeader(number, firstLsn, salt, trimmedTo, capacity);
        }
    }

    /// <summary>
    /// Syncs the directory, so that the newest segment's file survives a crash under its name. Does nothing if that is done already.
    /// </summary>
    /// <exception cref="IOException">There is no file descriptor to open the directory with. No sync was attempted.</exception>
    /// <exception cref="JournalFailedException">The sync has failed.</exception>
    public void FinishCreation()
    {
        if (_unsyncedPath is not { } path)
        {
            return;
        }

        try
        {
            SyncDirectory();
            _unsyncedPath = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !Shortages.IsOfFiles(e))
        {
            throw JournalFailedException.At(directory, path, e);
        }
    }

    /// <summary>
    /// Closes a dropped segment's file, and keeps it as a spare if <paramref name="mayKeep"/> is true, it has the full size, and another
    /// spare is wanted. Otherwise deletes it. On a nearly full disk, all spare files are deleted too. It throws if another program holds
    /// the segment's file.
    /// </summary>
    public void Recycle(Segment segment, bool mayKeep)
    {
        segment.File.Dispose();
        bool isScarce = AffordableCapacity() < settings.SegmentSize;
        bool keep;
        lock (_gate)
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

        // If another program holds the file, this throws at once, and the writer tries again later.
        if (!keep)
        {
            HeldFiles.Retry(segment.Path, () => files.Delete(segment.Path), TimeSpan.Zero);
            return;
        }

        string spare = NewSpareName();
        HeldFiles.Retry(segment.Path, () => files.Rename(segment.Path, spare), TimeSpan.Zero);
        lock (_gate)
        {
            _spares.Enqueue(spare);
        }
    }

    /// <summary>
    /// Deletes all spare files (files kept for future segments) for a purge, which erases deleted events from the disk: a recycled file may
    /// still hold their bytes. Returns null on success, or why a file is left.
    /// </summary>
    public JournalException? DeleteSpares()
    {
        try
        {
            lock (_gate)
            {
                foreach (Queue<string> queue in (Queue<string>[])[_spares, _undeleted])
                {
                    while (queue.TryPeek(out string? spare))
                    {
                        HeldFiles.Retry(spare, () => files.Delete(spare), WriterTimeout);
                        queue.Dequeue();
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

    /// <summary>Makes the creations, renames and deletions in the log's directory durable, unless <c>fsync</c> is off.</summary>
    public void SyncDirectory()
    {
        if (settings.Fsync != FsyncMode.Off)
        {
            files.SyncDirectory(directory);
        }
    }

    /// <summary>
    /// Starts a background thread that creates a spare file, so that the next segment is ready when it is needed. The writer calls it after
    /// each write once the active segment is half full. It does nothing if a spare file exists or is being made, <c>spare-segments</c> is
    /// 0, an attempt has just failed, or the disk is nearly full.
    /// </summary>
    public void PrepareAhead()
    {
        bool zeroed = Stopwatch.GetElapsedTime(Volatile.Read(ref _lastCreatedAt)) >= TooFastToZero;
        lock (_gate)
        {
            bool isPausing = _failedAt is { } failed && Stopwatch.GetElapsedTime(failed) < PauseAfterFailure;
            if (_preparing is not null || _spares.Count > 0 || settings.SpareSegments == 0 || isPausing)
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
                // The process is out of threads or file descriptors, which is handled like a full disk. _preparing stays null, so that
                // Stop does not wait for a thread that never ran.
                _failedAt = Stopwatch.GetTimestamp();
            }
        }
    }

    /// <summary>
    /// Waits until the background thread, if there is one, has finished its spare file, so that no file appears after the log is closed.
    /// </summary>
    public void Stop()
    {
        Thread? preparing;
        lock (_gate)
        {
            preparing = _preparing;
        }

        preparing?.Join();
    }

    /// <summary>
    /// Turns a spare file, which is created first if <paramref name="isNewFile"/> is true, into a segment. The header is durable before the
    /// file is renamed, so that no crash leaves a segment without one. On failure, the spare file is deleted.
    /// </summary>
    private Segment MakeSegment(string spare, SegmentHeader header, bool isNewFile, bool zeroed)
    {
        IStorageFile? file = null;
        string path = Path.Combine(directory, SegmentHeader.FileName(header.Number));
        try
        {
            file = isNewFile
                ? MakeFile(spare, (int)header.Capacity, zeroed)
                : HeldFiles.Retry(spare, () => files.Open(spare, StorageMode.ReadWrite), TimeSpan.Zero);
            file.Write(header.ToBytes(), 0);
            if (settings.Fsync != FsyncMode.Off)
            {
                file.Sync(metadata: true);
            }

            // No stream can write before the segment exists, so waiting for a new file that another program holds delays nobody.
            HeldFiles.Retry(spare, () => files.Rename(spare, path), isNewFile ? null : TimeSpan.Zero);
            file.MovedTo(path);
            _unsyncedPath = path;
            try
            {
                FinishCreation();
            }
            catch (IOException)
            {
                // The segment exists, so the log must continue in it. The first write tries the sync again.
            }

            Volatile.Write(ref _lastCreatedAt, Stopwatch.GetTimestamp());
            return new Segment(header, path, file);
        }
        catch
        {
            file?.Dispose();
            Discard(spare);
            throw;
        }
    }

    /// <summary>Generates the random salt of a segment's checksums, which makes records from an earlier use of its file invalid.</summary>
    private static ulong NewSalt() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8));

    /// <summary>Returns whether the path has the name of a spare file: a recycled or prepared file that is not a segment yet.</summary>
    private static bool IsSpare(string path)
    {
        string name = Path.GetFileName(path);
        return name.StartsWith(SparePrefix, StringComparison.Ordinal) && name.EndsWith(SpareExtension, StringComparison.Ordinal);
    }

    /// <summary>
    /// Returns the size in bytes that a new segment may have: <c>segment-size</c>, or a share of the free space on a nearly full disk.
    /// </summary>
    private int AffordableCapacity()
    {
        if (files.FreeBytes(directory) is not { } free)
        {
            return settings.SegmentSize;
        }

        long shareInWholeBlocks = (free / SegmentsInFreeSpace) & ~4095L;
        return (int)Math.Min(settings.SegmentSize, Math.Max(MinCapacity, shareInWholeBlocks));
    }

    /// <summary>
    /// The body of the background thread: creates one spare file of full segment size. A failure only pauses further attempts.
    /// </summary>
    private void Prepare(bool zeroed)
    {
        string spare = NewSpareName();
        try
        {
            MakeFile(spare, settings.SegmentSize, zeroed).Dispose();
            lock (_gate)
            {
                _spares.Enqueue(spare);
                _preparing = null;
                _failedAt = null;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // If there is still no space when the segment is needed, the writer reports it.
            Discard(spare);
            lock (_gate)
            {
                _preparing = null;
                _failedAt = Stopwatch.GetTimestamp();
            }
        }
    }

    /// <summary>
    /// Creates a file of <paramref name="capacity"/> bytes, and returns it open. If <paramref name="zeroed"/> is true, all its blocks are
    /// written once, so that later syncs need not change the file system's metadata.
    /// </summary>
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

    /// <summary>Returns an unused path for a spare file in the log's directory. Any thread may call it.</summary>
    private string NewSpareName()
    {
        long number = Interlocked.Increment(ref _spareNumber);
        return Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{SparePrefix}{number:d8}{SpareExtension}"));
    }

    /// <summary>
    /// Deletes a spare file. If that fails, its path is remembered for a later attempt, because it may hold deleted events.
    /// </summary>
    private void Discard(string path)
    {
        try
        {
            files.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            lock (_gate)
            {
                _undeleted.Enqueue(path);
            }
        }
    }
}
