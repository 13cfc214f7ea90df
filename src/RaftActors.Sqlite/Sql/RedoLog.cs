using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// The writing statements of the open batch. SQLite rolls the whole transaction back when it interrupts such a statement, and the earlier
/// commands of the batch may already be acknowledged. It holds no memory between batches, and never outlives the process.
/// </summary>
/// <param name="path">A file for what exceeds <paramref name="maxBufferBytes"/>, as a large migration may.</param>
/// <param name="maxBufferBytes">How much it keeps in memory.</param>
internal sealed class RedoLog(string path, int maxBufferBytes) : IRedoLog, IDisposable
{
    private const int MinBufferBytes = 16 << 10;
    private const int Null = 0;

    // After SQLite's own types. Its Text stands for UTF-16 here.
    private const int Utf8Text = 6;

    private byte[] _buffer = [];
    private SafeFileHandle? _file;
    private long _spilled;
    private long _readAt;

    // The text of the last statement, which the next need not repeat; null if that statement was dropped.
    private string? _lastSql;

    public long Length { get; private set; }

    public void Add(Statement statement, in StatementContext context)
    {
        AddHeader(statement.Text, context, statement.Values.Length);
        foreach (object? value in statement.Values)
        {
            switch (value)
            {
                case string text:
                    AddBytes(Sqlite3.Text, MemoryMarshal.AsBytes(text.AsSpan()));
                    break;
                case byte[] bytes:
                    AddBytes(Sqlite3.Blob, bytes);
                    break;
                case PinnedValue large:
                    AddBytes(large.IsText ? Utf8Text : Sqlite3.Blob, large.Bytes);
                    break;
                case long number:
                    Write((Sqlite3.Integer, number));
                    break;
                case double number:
                    Write((Sqlite3.Float, BitConverter.DoubleToInt64Bits(number)));
                    break;
                default:
                    Write((Null, 0L));
                    break;
            }
        }
    }

    /// <summary>A statement that changes one of the runtime's records.</summary>
    public void Add(string sql, ReadOnlySpan<byte> key)
    {
        AddHeader(sql, default, values: 1);
        AddBytes(Sqlite3.Blob, key);
    }

    /// <inheritdoc cref="Add(string, ReadOnlySpan{byte})"/>
    public void Add(string sql, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        AddHeader(sql, default, values: 2);
        AddBytes(Sqlite3.Blob, key);
        AddBytes(Sqlite3.Blob, value);
    }

    public IEnumerable<(string Sql, StatementContext Context, object?[] Values)> Statements()
    {
        string sql = "";
        for (_readAt = 0; _readAt < Length;)
        {
            (StatementContext context, int values) = Read<(StatementContext, int)>();
            sql = (string?)ReadValue() ?? sql;
            yield return (sql, context, [.. Enumerable.Range(0, values).Select(_ => ReadValue())]);
        }
    }

    public void Truncate(long length)
    {
        Length = length;
        _spilled = Math.Min(_spilled, length);
        _lastSql = null;
    }

    public void Clear()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _file?.Dispose();
        _buffer = [];
        _file = null;
        Truncate(0);
    }

    public void Dispose() => Clear();

    private void AddHeader(string sql, in StatementContext context, int values)
    {
        Write((context, values));
        if (ReferenceEquals(sql, _lastSql))
        {
            Write((Null, 0L));
            return;
        }

        AddBytes(Sqlite3.Text, MemoryMarshal.AsBytes(sql.AsSpan()));
        _lastSql = sql;
    }

    private void AddBytes(int type, ReadOnlySpan<byte> bytes)
    {
        Write((type, (long)bytes.Length));
        Append(bytes);
    }

    private void Write<T>(in T value)
        where T : unmanaged => Append(MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in value)));

    private void Append(ReadOnlySpan<byte> bytes)
    {
        int used = (int)(Length - _spilled);
        if (bytes.Length > maxBufferBytes - used)
        {
            _file ??= ScratchFile.Create(path);
            RandomAccess.Write(_file, _buffer.AsSpan(0, used), _spilled);
            RandomAccess.Write(_file, bytes, Length);
            _spilled = Length += bytes.Length;
            return;
        }

        if (bytes.Length > _buffer.Length - used)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(MinBufferBytes, used + bytes.Length));
            _buffer.AsSpan(0, used).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        bytes.CopyTo(_buffer.AsSpan(used));
        Length += bytes.Length;
    }

    private object? ReadValue() => Read<(int, long)>() switch
    {
        (Sqlite3.Integer, long number) => number,
        (Sqlite3.Float, long bits) => BitConverter.Int64BitsToDouble(bits),
        (Sqlite3.Text, long length) => new string(MemoryMarshal.Cast<byte, char>(ReadBytes((int)length))),
        (Utf8Text, long length) => Encoding.UTF8.GetString(ReadBytes((int)length)),
        (Sqlite3.Blob, long length) => ReadBytes((int)length),
        _ => null,
    };

    private T Read<T>()
        where T : unmanaged => MemoryMarshal.Read<T>(ReadBytes(Unsafe.SizeOf<T>()));

    // What was appended in one piece is either in the file or in the buffer.
    private byte[] ReadBytes(int length)
    {
        byte[] bytes = new byte[length];
        if (_readAt >= _spilled)
        {
            _buffer.AsSpan((int)(_readAt - _spilled), length).CopyTo(bytes);
        }
        else if (RandomAccess.Read(_file!, bytes, _readAt) < length)
        {
            throw new EndOfStreamException($"{path} is truncated.");
        }

        _readAt += length;
        return bytes;
    }
}
