using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// Converts the values of a context exactly as the application's version of Microsoft.Data.Sqlite does. Thread-safe.
/// </summary>
/// <remarks>
/// <see cref="SqlValues"/> must never change, because state machines replay with it. It serves the usual conversions, on which both agree.
/// The others are left to Microsoft.Data.Sqlite itself, on an empty database in memory.
/// </remarks>
internal static class ClientValues
{
    private static readonly Lock Gate = new();

    private static readonly bool HasOldTimeZones =
        AppContext.TryGetSwitch("Microsoft.Data.Sqlite.Pre10TimeZoneHandling", out bool isOn) && isOn;

    private static SqliteCommand? _echo;

    /// <summary>Returns null, a long, a double, a string or bytes.</summary>
    /// <exception cref="InvalidOperationException">SQLite cannot store the value.</exception>
    public static object? ToStored(DbParameter parameter)
    {
        if (parameter is not SqliteParameter given || IsUsual(given))
        {
            return SqlValues.ToStored(parameter);
        }

        // A value that has no length reports the size 0 unless one was set.
        int size = given is { Size: 0, Value: not (string or byte[]) } ? -1 : given.Size;
        SqliteParameter copy = given.Value is Memory<byte> or ReadOnlyMemory<byte>
            ? new() { Value = SqlValues.ToStored(given), Size = size }
            : new() { Value = given.Value, Size = size, SqliteType = given.SqliteType };
        return Echo<object>(copy);
    }

    public static T As<T>(object stored)
    {
        if (stored is T same)
        {
            return same;
        }

        Type type = Target<T>.Type;
        if (stored is string text && type == typeof(DateTime) && !HasOldTimeZones)
        {
            return (T)(object)DateTime.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal);
        }

        return IsUsual(stored, type) ? SqlValues.As<T>(stored) : Echo<T>(new() { Value = stored });
    }

    private static bool IsUsual(SqliteParameter parameter) => parameter.Value switch
    {
        null or DBNull or long or int or bool => true,
        string text => parameter.Size < 0 || parameter.Size >= text.Length,
        byte[] bytes => parameter.Size < 0 || parameter.Size >= bytes.Length,
        double.NaN or float.NaN => false,
        Enum member => member.GetTypeCode() != TypeCode.UInt64,
        DateTime or DateTimeOffset or DateOnly or TimeOnly when parameter.SqliteType == SqliteType.Real => false,
        _ => parameter.Size <= 0,
    };

    private static bool IsUsual(object stored, Type type) => stored switch
    {
        long => Type.GetTypeCode(type) is >= TypeCode.Boolean and <= TypeCode.Decimal,
        double => type == typeof(float),
        string when type == typeof(DateTimeOffset) => !HasOldTimeZones,
        string => type == typeof(Guid) || type == typeof(decimal) || type == typeof(DateOnly) || type == typeof(TimeOnly)
            || type == typeof(TimeSpan),
        byte[] => type == typeof(Guid) || type == typeof(Stream),
        _ => false,
    };

    private static T Echo<T>(SqliteParameter parameter)
    {
        lock (Gate)
        {
            _echo ??= CreateEcho();
            parameter.ParameterName = "@value";
            _echo.Parameters.Clear();
            _echo.Parameters.Add(parameter);
            using SqliteDataReader reader = _echo.ExecuteReader();
            reader.Read();
            return reader.GetFieldValue<T>(0);
        }
    }

    private static SqliteCommand CreateEcho()
    {
        SqliteConnection empty = new("Data Source=:memory:");
        empty.Open();
        return new("SELECT @value", empty);
    }

    /// <summary>Caches the type within a nullable one, because looking it up allocates.</summary>
    private static class Target<T>
    {
        public static readonly Type Type = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
    }
}
