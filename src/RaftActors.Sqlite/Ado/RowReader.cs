using System.Collections;
using System.Data;
using System.Data.Common;
using System.Globalization;

namespace RaftActors.Sqlite.Ado;

/// <summary>
/// The getters of a reader whose rows are arrays of SQLite's values: long, double, string, bytes or <see cref="DBNull"/>.
/// </summary>
internal abstract class RowReader : DbDataReader
{
    /// <summary>Null if there is no current result.</summary>
    public abstract string[]? Columns { get; }

    /// <summary>Null if they are not known.</summary>
    public abstract string?[]? DeclaredTypes { get; }

    /// <summary>Null if the result has no rows. It gives the types of the columns until the first <c>Read</c>.</summary>
    public abstract object[]? First { get; }

    /// <summary>Null unless the reader is on a row.</summary>
    public abstract object[]? Row { get; }

    public override int Depth => 0;

    public override int FieldCount => Columns?.Length ?? 0;

    public override bool HasRows => First is not null;

    private object[]? Sample => Row ?? First;

    private string[] Names => Columns ?? throw NoResult();

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    /// <summary>Closes it without running its remaining statements. It does not throw.</summary>
    public abstract void Discard();

    public override string GetName(int ordinal) => Names[ordinal];

    public override int GetOrdinal(string name)
    {
        string[] columns = Names;
        return Array.IndexOf(columns, name) is >= 0 and var exact ? exact
            : Array.FindIndex(columns, column => column.Equals(name, StringComparison.OrdinalIgnoreCase)) is >= 0 and var similar ? similar
            : throw new ArgumentOutOfRangeException(nameof(name), name, "The result has no such column.");
    }

    public override Type GetFieldType(int ordinal) =>
        Sample?[ordinal] is { } value and not DBNull ? value.GetType() : SqlValues.TypeOf(DeclaredTypeOf(ordinal));

    public override string GetDataTypeName(int ordinal) => DeclaredTypeOf(ordinal)?.Split('(')[0] ?? Sample?[ordinal] switch
    {
        long => "INTEGER",
        double => "REAL",
        string => "TEXT",
        _ => "BLOB",
    };

    public override DataTable GetSchemaTable()
    {
        DataTable table = new("SchemaTable") { Locale = CultureInfo.InvariantCulture };
        table.Columns.Add(SchemaTableColumn.ColumnName, typeof(string));
        table.Columns.Add(SchemaTableColumn.ColumnOrdinal, typeof(int));
        table.Columns.Add(SchemaTableColumn.ColumnSize, typeof(int));
        table.Columns.Add(SchemaTableColumn.DataType, typeof(Type));
        table.Columns.Add(SchemaTableColumn.AllowDBNull, typeof(bool));
        for (int i = 0; i < FieldCount; i++)
        {
            table.Rows.Add(GetName(i), i, -1, GetFieldType(i), true);
        }

        return table;
    }

    public override object GetValue(int ordinal) => (Row ?? throw new InvalidOperationException("The reader is not on a row."))[ordinal];

    public override int GetValues(object[] values)
    {
        int count = Math.Min(values.Length, FieldCount);
        for (int i = 0; i < count; i++)
        {
            values[i] = GetValue(i);
        }

        return count;
    }

    public override T GetFieldValue<T>(int ordinal) =>
        typeof(T) == typeof(TextReader) ? (T)(object)GetTextReader(ordinal) : SqlValues.As<T>(GetValue(ordinal));

    public override bool IsDBNull(int ordinal) => GetValue(ordinal) is DBNull;

    public override bool GetBoolean(int ordinal) => GetFieldValue<bool>(ordinal);

    public override byte GetByte(int ordinal) => GetFieldValue<byte>(ordinal);

    public override char GetChar(int ordinal) => GetFieldValue<char>(ordinal);

    public override DateTime GetDateTime(int ordinal) => GetFieldValue<DateTime>(ordinal);

    public override decimal GetDecimal(int ordinal) => GetFieldValue<decimal>(ordinal);

    public override double GetDouble(int ordinal) => GetFieldValue<double>(ordinal);

    public override float GetFloat(int ordinal) => GetFieldValue<float>(ordinal);

    public override Guid GetGuid(int ordinal) => GetFieldValue<Guid>(ordinal);

    public override short GetInt16(int ordinal) => GetFieldValue<short>(ordinal);

    public override int GetInt32(int ordinal) => GetFieldValue<int>(ordinal);

    public override long GetInt64(int ordinal) => GetFieldValue<long>(ordinal);

    public override string GetString(int ordinal) => GetFieldValue<string>(ordinal);

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        Copy(GetFieldValue<byte[]>(ordinal), dataOffset, buffer, bufferOffset, length);

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        Copy(GetString(ordinal).AsSpan(), dataOffset, buffer, bufferOffset, length);

    public override IEnumerator GetEnumerator() => new DbEnumerator(this);

    private static int Copy<T>(ReadOnlySpan<T> all, long from, T[]? buffer, int at, int length)
    {
        if (buffer is null)
        {
            return all.Length;
        }

        ReadOnlySpan<T> rest = all[(int)Math.Min(from, all.Length)..];
        int count = Math.Min(length, rest.Length);
        rest[..count].CopyTo(buffer.AsSpan(at));
        return count;
    }

    private static InvalidOperationException NoResult() => new("The reader has no result.");

    private string? DeclaredTypeOf(int ordinal) => Columns is null ? throw NoResult() : DeclaredTypes?[ordinal];
}
