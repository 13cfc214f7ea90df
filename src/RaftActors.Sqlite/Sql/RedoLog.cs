using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Records the writing statements of the store's open batch, so that they can be run again. SQLite rolls the whole transaction back when it
/// interrupts such a statement, and the earlier commands of the batch may already be acknowledged. The log holds no memory between batches,
/// and never outlives the process.
/// </summary>
/// <param name="path">A file for what exceeds <paramref name="maxBufferBytes"/>, as a large migration may.</param>
/// <param name="maxBufferBytes">The most bytes that are kept in memory.</param>
internal sealed class RedoLog(string path, int maxBufferBytes) : IRedoLog, IDisposable
{
    /// <summary>The smallest buffer that the log rents from the pool, in bytes, so that a small batch does not have to grow it.</summary>
    private const int MinBufferBytes = 16 << 10;

    /// <summary>The type tag of a recorded NULL. In place of a statement's text, it means that the previous text is repeated.</summary>
    private const int NullTag = 0;

    /// <summary>
    /// The type tag of a recorded text in UTF-8. It follows SQLite's own type codes, of which <see cref="Sqlite3.Text"/> stands for UTF-16
    /// here.
    /// </summary>
    private const int Utf8TextTag = 6;

    /// <summary>
    /// The recorded statements that are in memory: the end of the log, after the bytes that were moved to the scratch file. It is rented
    /// from the shared pool, and empty between batches.
    /// </summary>
    private byte[] _buffer = [];

    /// <summary>The scratch file with the start of the log; null until the batch's statements exceed the limit of the buffer.</summary>
    private SafeFileHandle? _file;

    /// <summary>How many bytes at the start of the log are in the scratch file. The rest is in the buffer.</summary>
    private long _spilledBytes;

    /// <summary>
    /// The position in the log, in bytes, of the next read, while the recorded statements are read back to run them again.
    /// </summary>
    private long _readPosition;

    /// <summary>
    /// The text of the last recorded statement, which the next need not repeat; null at first and after a truncation, which may have
    /// dropped that statement.
    /// </summary>
    private string? _lastSql;

    /// <summary>The size of the log in bytes, which also serves as a position for <see cref="Truncate"/>.</summary>
    public long Length { get; private set; }

    /// <summary>Records a statement that has succeeded, with its context and each bound value as a type tag and its data.</summary>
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
                    AddBytes(large.IsText ? Utf8TextTag : Sqlite3.Blob, large.Bytes);
                    break;
                case long number:
                    Write((Sqlite3.Integer, number));
                    break;
                case double number:
                    Write((Sqlite3.Float, BitConverter.DoubleToInt64Bits(number)));
                    break;
                default:
                    Write((NullTag, 0L));
                    break;
            }
        }
    }

    /// <summary>Records a statement that changes one of the runtime's own records, and whose only parameter is the record's key.</summary>
    public void Add(string sql, ReadOnlySpan<byte> key)
    {
        AddHeader(sql, default, values: 1);
        AddBytes(Sqlite3.Blob, key);
    }

    /// <summary>
    /// Records a statement that writes one of the runtime's own records, with the record's key and value as its parameters.
    /// </summary>
    public void Add(string sql, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        AddHeader(sql, default, values: 2);
        AddBytes(Sqlite3.Blob, key);
        AddBytes(Sqlite3.Blob, value);
    }

    /// <summary>
    /// Reads the recorded statements back in their order, to run them again. Only one enumeration may be in progress at a time.
    /// </summary>
    public IEnumerable<(string Sql, StatementContext Context, object?[] Values)> Statements()
    {
        string sql = "";
        for (_readPosition = 0; _readPosition < Length;)
        {
            (StatementContext context, int values) = Read<(StatementContext, int)>();
            sql = (string?)ReadValue() ?? sql;
            yield return (sql, context, [.. Enumerable.Range(0, values).Select(_ => ReadValue())]);
        }
    }

    /// <summary>Drops what was recorded after an earlier <see cref="Length"/>, because those statements have been rolled back.</summary>
    public void Truncate(long length)
    {
        Length = length;
        _spilledBytes = Math.Min(_spilledBytes, length);
        _lastSql = null;
    }

    /// <summary>Empties the log at the end of a batch, and gives up its buffer and its scratch file.</summary>
    public void Clear()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _file?.Dispose();
        _buffer = [];
        _file = null;
        Truncate(0);
    }

    public void Dispose() => Clear();

    /// <summary>
    /// Begins a statement's record with its context, the number of its values and its text. A text that is the same string as the previous
    /// one is replaced by a null tag, to save space.
    /// </summary>
    private void AddHeader(string sql, in StatementContext context, int values)
    {
        Write((context, values));
        if (ReferenceEquals(sql, _lastSql))
        {
            Write((NullTag, 0L));
            return;
        }

        AddBytes(Sqlite3.Text, MemoryMarshal.AsBytes(sql.AsSpan()));
        _lastSql = sql;
    }

    /// <summary>Appends a text or blob: its type tag, its length and its bytes.</summary>
    private void AddBytes(int type, ReadOnlySpan<byte> bytes)
    {
        Write((type, (long)bytes.Length));
        Append(bytes);
    }

    /// <summary>Appends a struct's bytes as they are in memory. That is safe because only this process reads them.</summary>
    private void Write<T>(in T value)
        where T : unmanaged => Append(MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in value)));

    /// <summary>
    /// Adds bytes to the end of the log. They go into the buffer, which grows as needed. If they would exceed its limit, the buffer's
    /// content and the bytes are written to the scratch file instead.
    /// </summary>
    private void Append(ReadOnlySpan<byte> bytes)
    {
        int used = (int)(Length - _spilledBytes);
        if (bytes.Length > maxBufferBytes - used)
        {
            _file ??= ScratchFile.Create(path);
            RandomAccess.Write(_file, _buffer.AsSpan(0, used), _spilledBytes);
            RandomAccess.Write(_file, bytes, Length);
            Length += bytes.Length;
            _spilledBytes = Length;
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

    /// <summary>Reads the next recorded value by its type tag: a long, a double, a string, a byte array or null.</summary>
    private object? ReadValue() => Read<(int, long)>() switch
    {
        (Sqlite3.Integer, long number) => number,
        (Sqlite3.Float, long bits) => BitConverter.Int64BitsToDouble(bits),
        (Sqlite3.Text, long length) => new string(MemoryMarshal.Cast<byte, char>(ReadBytes((int)length))),
        (Utf8TextTag, long length) => Encoding.UTF8.GetString(ReadBytes((int)length)),
        (Sqlite3.Blob, long length) => ReadBytes((int)length),
        _ => null,
    };

    /// <summary>Reads the next struct, as <see cref="Write"/> has appended it.</summary>
    private T Read<T>()
        where T : unmanaged => MemoryMarshal.Read<T>(ReadBytes(Unsafe.SizeOf<T>()));

    /// <summary>
    /// Reads the next bytes of the log, and advances the read position. The bytes of one <see cref="Append"/> are either all in the file or
    /// all in the buffer, so a read never spans both.
    /// </summary>
    private byte[] ReadBytes(int length)
    {
        byte[] bytes = new byte[length];
        if (_readPosition >= _spilledBytes)
        {
            _buffer.AsSpan((int)(_readPosition - _spilledBytes), length).CopyTo(bytes);
        }
        else if (RandomAccess.Read(_file!, bytes, _readPosition) < length)
        {
            throw new EndOfStreamException($"{path} is truncated.");
        }

        _readPosition += length;
        return bytes;
    }
}
