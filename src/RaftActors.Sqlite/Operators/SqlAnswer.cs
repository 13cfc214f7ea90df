using System.Data.Common;
using System.Runtime.InteropServices;

namespace RaftActors.Sqlite.Operators;

/// <summary>The answer to an operator's query or preview.</summary>
/// <remarks>
/// As <see cref="BinaryWriter"/> writes them: the summary of a preview or an empty text; then for each result the number of columns and
/// their names, each row after a byte 1, and a byte 0. A value follows its type: 0 NULL, 1 integer, 2 real, 3 text, 4 blob. A query that
/// turns out to be a change is answered with no bytes.
/// </remarks>
internal readonly record struct SqlAnswer(ReadOnlyMemory<byte> Bytes)
{
    public const int MaxBytes = 64 << 20;

    public bool IsChange => Bytes.IsEmpty;

    /// <summary>It starts with the number of changed rows.</summary>
    public string Summary => Open(0).ReadString();

    /// <summary>Appends the reader's current result.</summary>
    /// <exception cref="CommandRejectedException">The results exceed <see cref="MaxBytes"/>.</exception>
    public static void Write(BinaryWriter to, DbDataReader reader)
    {
        to.Write7BitEncodedInt(reader.FieldCount);
        for (int i = 0; i < reader.FieldCount; i++)
        {
            to.Write(reader.GetName(i));
        }

        while (reader.Read())
        {
            to.Write(true);
            for (int i = 0; i < reader.FieldCount; i++)
            {
                Write(to, reader.GetValue(i));
            }
        }

        to.Write(false);
    }

    public static byte[] Complete(string summary, MemoryStream results)
    {
        using MemoryStream head = new();
        using BinaryWriter to = new(head);
        to.Write(summary);
        return [.. head.ToArray(), .. results.GetBuffer().AsSpan(0, (int)results.Length)];
    }

    /// <summary>The rows are decoded each time that they are enumerated. A value is null, a long, a double, a string or bytes.</summary>
    public IEnumerable<(string[] Columns, IEnumerable<object?[]> Rows)> Results()
    {
        BinaryReader from = Open(0);
        for (from.ReadString(); from.BaseStream.Position < Bytes.Length;)
        {
            string[] columns = [.. Enumerable.Range(0, from.Read7BitEncodedInt()).Select(_ => from.ReadString())];
            yield return (columns, RowsAt(from.BaseStream.Position, columns.Length));
            while (ReadRow(from, columns.Length) is not null)
            {
            }
        }
    }

    /// <summary>Returns null, a long, a double, a string or bytes.</summary>
    public static object? ReadValue(BinaryReader from, byte type) => type switch
    {
        1 => from.Read7BitEncodedInt64(),
        2 => from.ReadDouble(),
        3 => from.ReadString(),
        4 => from.ReadBytes(from.Read7BitEncodedInt()),
        _ => null,
    };

    public static void WriteValue(BinaryWriter to, object? value)
    {
        to.Write((byte)(value switch { long => 1, double => 2, string => 3, byte[] => 4, _ => 0 }));
        switch (value)
        {
            case long integer:
                to.Write7BitEncodedInt64(integer);
                break;
            case double real:
                to.Write(real);
                break;
            case string text:
                to.Write(text);
                break;
            case byte[] blob:
                to.Write7BitEncodedInt(blob.Length);
                to.Write(blob);
                break;
        }
    }

    private static void Write(BinaryWriter to, object value)
    {
        if (to.BaseStream.Position + (value is string chars ? chars.Length : (value as byte[])?.Length ?? 0) > MaxBytes)
        {
            throw new CommandRejectedException(
                $"The result exceeds {MaxBytes >> 20} MiB. Select fewer rows or columns, or use 'raftactors sqlite export'.");
        }

        WriteValue(to, value);
    }

    private static object?[]? ReadRow(BinaryReader from, int columns)
    {
        object?[]? row = from.ReadBoolean() ? new object?[columns] : null;
        for (int i = 0; i < row?.Length; i++)
        {
            row[i] = ReadValue(from, from.ReadByte());
        }

        return row;
    }

    private IEnumerable<object?[]> RowsAt(long position, int columns)
    {
        for (BinaryReader from = Open(position); ReadRow(from, columns) is { } row;)
        {
            yield return row;
        }
    }

    private BinaryReader Open(long position)
    {
        ArraySegment<byte> bytes = MemoryMarshal.TryGetArray(Bytes, out ArraySegment<byte> array) ? array : Bytes.ToArray();
        return new(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count) { Position = position });
    }
}
