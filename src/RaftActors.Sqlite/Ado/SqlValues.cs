using System.Data.Common;
using System.Globalization;
using System.Text;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Ado;

/// <summary>
/// Converts between the types of .NET and SQLite's long, double, string and bytes. It stores and reads as Microsoft.Data.Sqlite does,
/// but nothing depends on the machine's culture, time zone or runtime.
/// </summary>
internal static class SqlValues
{
    private const double UnixEpochAsJulianDay = 2440587.5;
    private const double MillisecondsPerDay = 86_400_000;
    private const DateTimeStyles Universal = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static object? ToStored(DbParameter parameter) =>
        parameter.Value is (long or string or byte[] or double or PinnedValue) and var stored ? stored : Converted(parameter);

    public static T As<T>(object stored) => stored is T same ? same
        : stored is DBNull ? throw new InvalidOperationException("The value is NULL. Check that with IsDBNull first.")
        : (T)As(stored, Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T));

    /// <summary>The type of a column that has no value to go by.</summary>
    public static Type TypeOf(string? declared) =>
        declared is null ? typeof(byte[])
        : Has(declared, "INT") ? typeof(long)
        : Has(declared, "CHAR") || Has(declared, "CLOB") || Has(declared, "TEXT") ? typeof(string)
        : Has(declared, "BLOB") ? typeof(byte[])
        : Has(declared, "REAL") || Has(declared, "FLOA") || Has(declared, "DOUB") ? typeof(double)
        : typeof(string);

    private static bool Has(string declared, string part) => declared.Contains(part, StringComparison.OrdinalIgnoreCase);

    private static object? Converted(DbParameter parameter) => parameter.Value switch
    {
        null or DBNull => null,
        int number => (long)number,
        bool flag => flag ? 1L : 0L,
        float number => (double)number,
        decimal number => number.ToString("0.0###########################", Invariant),
        ulong number => (long)number,
        Enum or byte or sbyte or short or ushort or uint => Convert.ToInt64(parameter.Value, Invariant),

        // Before version 11, SqliteParameter.SqliteType throws for these.
        Memory<byte> bytes => bytes.ToArray(),
        ReadOnlyMemory<byte> bytes => bytes.ToArray(),
        var other => ToStored(other, (parameter as SqliteParameter)?.SqliteType),
    };

    private static object ToStored(object value, SqliteType? wanted) => (value, wanted) switch
    {
        (Guid id, SqliteType.Blob) => id.ToByteArray(),
        (Guid id, _) => id.ToString().ToUpperInvariant(),
        (char letter, SqliteType.Integer) => (long)letter,
        (char letter, _) => letter.ToString(),
        (DateTime time, SqliteType.Real) => JulianDayOf(time),
        (DateTime time, _) => time.ToString(@"yyyy\-MM\-dd HH\:mm\:ss.FFFFFFF", Invariant),
        (DateTimeOffset time, SqliteType.Real) => JulianDayOf(time.UtcDateTime),
        (DateTimeOffset time, _) => time.ToString(@"yyyy\-MM\-dd HH\:mm\:ss.FFFFFFFzzz", Invariant),
        (DateOnly day, SqliteType.Real) => JulianDayOf(day.ToDateTime(default)),
        (DateOnly day, _) => day.ToString(@"yyyy\-MM\-dd", Invariant),
        (TimeOnly time, _) => time.ToString(time.Ticks % TimeSpan.TicksPerSecond == 0 ? "HH:mm:ss" : "HH:mm:ss.fffffff", Invariant),
        (TimeSpan span, SqliteType.Real) => span.TotalDays,
        (TimeSpan span, _) => span.ToString("c", Invariant),
        _ => throw new InvalidOperationException($"SQLite has no type for a parameter of the type {value.GetType()}."),
    };

    private static object As(object stored, Type type) => stored switch
    {
        _ when type.IsEnum => Enum.ToObject(type, As(stored, Enum.GetUnderlyingType(type))),
        string { Length: 1 } text when type == typeof(char) => text[0],

        // Microsoft.Data.Sqlite reads 'true' as false. Existing applications and their logs rely on true.
        string text when type == typeof(bool) && bool.TryParse(text, out bool flag) => flag,
        _ when type == typeof(ulong) => (ulong)IntegerOf(stored),
        _ when Type.GetTypeCode(type) is >= TypeCode.Boolean and <= TypeCode.Int64 =>
            Convert.ChangeType(stored is long ? stored : IntegerOf(stored), type, Invariant),
        _ when type == typeof(double) => RealOf(stored),
        _ when type == typeof(float) => (float)RealOf(stored),
        _ when type == typeof(byte[]) => BytesOf(stored),
        _ when type == typeof(Stream) => new MemoryStream(BytesOf(stored), writable: false),
        byte[] { Length: 16 } bytes when type == typeof(Guid) => new Guid(bytes),
        long or double when type == typeof(DateTime) => TimeOf(stored),
        long or double when type == typeof(DateTimeOffset) => new DateTimeOffset(TimeOf(stored)),
        long or double when type == typeof(DateOnly) => DateOnly.FromDateTime(TimeOf(stored)),
        long or double when type == typeof(TimeSpan) => TimeSpan.FromDays(RealOf(stored)),
        long number when type == typeof(decimal) => (decimal)number,
        double number when type == typeof(decimal) => StableDecimal.Of(number),
        _ => Parse(stored as string ?? Encoding.UTF8.GetString(BytesOf(stored)), type),
    };

    private static long IntegerOf(object stored) => stored as long? ?? SqlCasts.ToInteger(stored);

    private static double RealOf(object stored) => stored as double? ?? stored as long? ?? SqlCasts.ToReal(stored);

    private static byte[] BytesOf(object stored) =>
        stored is string text ? Encoding.UTF8.GetBytes(text) : stored as byte[] ?? SqlCasts.ToBytes(stored);

    private static object Parse(string text, Type type) =>
        type == typeof(Guid) ? Guid.Parse(text)
        : type == typeof(decimal) ? decimal.Parse(text, NumberStyles.Number | NumberStyles.AllowExponent, Invariant)
        : type == typeof(DateTime) ? DateTime.Parse(text, Invariant, Universal)
        : type == typeof(DateTimeOffset) ? (object)DateTimeOffset.Parse(text, Invariant, DateTimeStyles.AssumeUniversal)
        : type == typeof(DateOnly) ? DateOnly.Parse(text, Invariant)
        : type == typeof(TimeOnly) ? TimeOnly.Parse(text, Invariant)
        : type == typeof(TimeSpan) ? TimeSpan.Parse(text, Invariant)
        : Convert.ChangeType(text, type, Invariant);

    private static double JulianDayOf(DateTime time) => (time - DateTime.UnixEpoch).TotalDays + UnixEpochAsJulianDay;

    private static DateTime TimeOf(object julianDay) => DateTime.UnixEpoch.AddMilliseconds(
        Math.Floor((RealOf(julianDay) * MillisecondsPerDay) + 0.5) - (UnixEpochAsJulianDay * MillisecondsPerDay));
}
