using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Win32.SafeHandles;

namespace WalShipping;

/// <summary>
/// The replicated state: the files of the write-ahead log, the same on every member, from which a standby can be restored. Only what is
/// committed is ever written, so whatever files an earlier run has left are right.
/// </summary>
[SuppressMessage("Determinism", "RAFT007", Justification = "The files are the state, and writing an entry again gives the same bytes.")]
internal sealed class WalArchive : IStateMachine
{
    // Takes the place of the timeline at the start of a snapshot that has an identity; older snapshots have none.
    private const uint IdentityFollows = uint.MaxValue;

    private static readonly byte[] Taken = [1];
    private static readonly byte[] NotTaken = [0];

    private readonly WalReceiver _receiver;
    private readonly string _folder;
    private volatile ArchivePosition _position = new(DatabaseIdentity.Unknown, 0, 0);
    private string? _name;
    private SafeFileHandle? _file;

    public WalArchive(IConfiguration configuration, WalReceiver receiver)
    {
        _receiver = receiver;
        _folder = configuration["Archive"] ?? throw new InvalidOperationException(
            "Archive is not set: the folder for the write-ahead log.");
        Directory.CreateDirectory(_folder);
    }

    public bool SupportsSnapshots => true;

    public string Folder => _folder;

    /// <summary>May be read from any thread; the files hold everything up to it.</summary>
    public ArchivePosition Position => _position;

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            entry.Reply(Take(WalRecord.Read(entry.Data)) ? Taken : NotTaken);
        }
    }

    public ulong StateHash() => ((ulong)_position.Timeline << 48) ^ _position.End;

    /// <summary>Everything that former leaders have committed is here: the new one goes on where it ends.</summary>
    public void OnLeaderStart(Term term) => _receiver.Begin(term, this);

    public void OnLeaderStop(Term term, string reason) => _receiver.End();

    public void OnShutdown()
    {
        _receiver.End();
        _file?.Dispose();
    }

    public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
    {
        // What is written into the last file from now on is after this position, and does no harm.
        byte[] head =
        [
            .. BitConverter.GetBytes(IdentityFollows), .. _position.Database.Encode(),
            .. BitConverter.GetBytes(_position.Timeline), .. BitConverter.GetBytes(_position.End),
        ];
        string[] files = [.. Directory.GetFiles(_folder).Order(StringComparer.Ordinal)];
        await destination.WriteAsync(head, cancellationToken);
        foreach (string file in files)
        {
            await using FileStream source = new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] name = new byte[32];
            System.Text.Encoding.ASCII.GetBytes(Path.GetFileName(file), name);
            await destination.WriteAsync(name, cancellationToken);
            await destination.WriteAsync(BitConverter.GetBytes(source.Length), cancellationToken);
            await source.CopyToAsync(destination, cancellationToken);
        }
    }

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
    {
        DatabaseIdentity database = DatabaseIdentity.Unknown;
        uint timeline = BitConverter.ToUInt32(await ReadAsync(sizeof(uint)));
        if (timeline == IdentityFollows)
        {
            database = DatabaseIdentity.Read(await ReadAsync(DatabaseIdentity.Size));
            timeline = BitConverter.ToUInt32(await ReadAsync(sizeof(uint)));
        }

        ulong end = BitConverter.ToUInt64(await ReadAsync(sizeof(ulong)));
        byte[] file = new byte[40];
        byte[] buffer = new byte[256 * 1024];
        while (await source.ReadAtLeastAsync(file, file.Length, throwOnEndOfStream: false, cancellationToken) == file.Length)
        {
            string name = System.Text.Encoding.ASCII.GetString(file, 0, 32).TrimEnd('\0');
            await using FileStream target = new(
                Path.Combine(_folder, Path.GetFileName(name)), FileMode.Create, FileAccess.Write, FileShare.Read);
            for (long left = BitConverter.ToInt64(file, 32); left > 0;)
            {
                Memory<byte> part = buffer.AsMemory(0, (int)Math.Min(left, buffer.Length));
                await source.ReadExactlyAsync(part, cancellationToken);
                await target.WriteAsync(part, cancellationToken);
                left -= part.Length;
            }
        }

        Close();
        _position = new ArchivePosition(database, timeline, end);

        async Task<byte[]> ReadAsync(int count)
        {
            byte[] bytes = new byte[count];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            return bytes;
        }
    }

    private bool Take(WalRecord record)
    {
        switch (record.Kind)
        {
            case WalRecordKind.Wal:
                return Append(record);
            case WalRecordKind.History when record.Start == 0 || record.Start == _position.End:
                File.WriteAllBytes(Path.Combine(_folder, TimelineHistory.FileOf(record.Timeline)), record.Data.Span);
                return true;
            case WalRecordKind.Identity when _position.Database == DatabaseIdentity.Unknown:
                _position = _position with { Database = DatabaseIdentity.Read(record.Data.Span) };
                return true;
            default:
                return false;
        }
    }

    private bool Append(WalRecord record)
    {
        if (record.Timeline > _position.Timeline && record.Start == _position.Database.SegmentStart(record.Start))
        {
            // Another server was promoted; its timeline repeats the segment in which it branched.
            _position = _position with { Timeline = record.Timeline, End = record.Start };
        }

        // An old primary that is back must not be confirmed anything, nor must there be a gap.
        if (record.Timeline != _position.Timeline || record.Start > _position.End)
        {
            return false;
        }

        // Leaders after a change, and connections after a break, send again what may be here already.
        ulong known = _position.End - record.Start;
        if (known < (ulong)record.Data.Length)
        {
            Write(record.Data.Span[(int)known..]);
        }

        return true;
    }

    private void Write(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            (DatabaseIdentity database, uint timeline, ulong end) = _position;
            ulong at = end % database.SegmentSize;
            int part = (int)Math.Min((ulong)data.Length, database.SegmentSize - at);
            RandomAccess.Write(Open(database.FileOf(timeline, end)), data[..part], (long)at);
            data = data[part..];
            _position = _position with { End = end + (ulong)part };
        }
    }

    private SafeFileHandle Open(string name)
    {
        if (_file is not null && _name == name)
        {
            return _file;
        }

        Close();
        _file = File.OpenHandle(Path.Combine(_folder, name), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        _name = name;
        if (RandomAccess.GetLength(_file) < _position.Database.SegmentSize)
        {
            // PostgreSQL takes whole segments only; zeroes are the end of the log.
            RandomAccess.SetLength(_file, _position.Database.SegmentSize);
        }

        return _file;
    }

    private void Close()
    {
        _file?.Dispose();
        _file = null;
    }
}
