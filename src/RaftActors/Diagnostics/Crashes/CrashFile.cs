using RaftActors.Disk;

namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>The <see cref="CrashRecord"/>s of one node ID, each in a fixed slot. Thread-safe; its methods wait for the disk.</summary>
/// <remarks>
/// Nothing is synced, because the system's cache outlives the process, and a record that is lost only costs further deaths. Slots are
/// overwritten in place, which needs no free space. An error is reported once, and never stops a stream.
/// </remarks>
internal sealed class CrashFile(Func<Stream> open, Action<Exception> onError) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<StreamId, CrashRecord> _records = [];
    private readonly Stack<int> _freeSlots = new();
    private Stream? _file;
    private bool _isLoaded;
    private bool _hasFailed;

    public static Stream OpenIn(string folder, NodeId node)
    {
        DiskSync.CreateFolder(Path.GetFullPath(folder));
        string path = Path.Combine(folder, $"crashes-{node}");
        OwnerOnly.Restrict(new FileInfo(path));
        return HeldFiles.Retry(
            path, () => OwnerOnly.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete, 0));
    }

    public CrashRecord RecordOf(StreamId stream)
    {
        lock (_gate)
        {
            Load();
            return _records.GetValueOrDefault(stream)
                ?? (_records[stream] = new CrashRecord(stream, _freeSlots.TryPop(out int slot) ? slot : _records.Count));
        }
    }

    public void Write(CrashRecord record)
    {
        lock (_gate)
        {
            byte[] bytes;
            lock (record.Gate)
            {
                bytes = record.Encode();
            }

            // The slot of a deleted record may be another one's by now.
            if (_records.GetValueOrDefault(record.Stream) == record)
            {
                Write(record.Slot, bytes);
            }
        }
    }

    public void Delete(StreamId stream)
    {
        lock (_gate)
        {
            Load();
            if (_records.Remove(stream, out CrashRecord? record))
            {
                _freeSlots.Push(record.Slot);
                Write(record.Slot, new byte[CrashRecord.Size]);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _file?.Dispose();
            (_file, _isLoaded) = (null, true);
        }
    }

    private void Load()
    {
        if (_isLoaded)
        {
            return;
        }

        _isLoaded = true;
        Try(() =>
        {
            _file = open();
            byte[] bytes = new byte[CrashRecord.Size];
            for (int slot = 0; _file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) == bytes.Length; slot++)
            {
                if (CrashRecord.Decode(bytes, slot) is not { } record || !_records.TryAdd(record.Stream, record))
                {
                    _freeSlots.Push(slot);
                }
            }
        });
        if (CrashRecord.CountDeath(_records.Values))
        {
            Array.ForEach([.. _records.Values], Write);
        }
    }

    private void Write(int slot, byte[] bytes) => Try(() =>
    {
        _file?.Position = (long)slot * CrashRecord.Size;
        _file?.Write(bytes);
    });

    private void Try(Action access)
    {
        try
        {
            access();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            // .NET reports a limit on the size of files as an argument that is out of range.
            if (!_hasFailed)
            {
                _hasFailed = true;
                onError(e);
            }
        }
    }
}
