using System.Data.Common;
using System.Globalization;
using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>An imported column may hold any storage class. Each getter must make of it what Microsoft.Data.Sqlite does.</summary>
[Trait("Tier", "Quick")]
public sealed class GetterSpec : IDisposable
{
    private static readonly string[] Numbers =
    [
        "0", "1", "-1", "2", "65", "256", "70000", "2460000", "3000000000", "9223372036854775807", "-9223372036854775808", "0.0", "0.5",
        "1.0", "1.5", "-2.7", "255.9", "19.99", "2460000.123456", "1e15", "1e19", "1e-7", "-1e300", "9e999",
    ];

    private static readonly string[] Texts =
    [
        .. Numbers, "", " ", " 12 ", "+7", "12abc", "abc", "x", "é", "0x10", "1,000", ".5", "1e", "NaN", "Infinity", "false", "Friday",
        "99999999999999999999", "2031-02-03", "2031-02-03 04:05:06.789", "2031-02-03T04:05:06+02:00", "1.02:03:04", "0123456789abcdef",
        "6f9619ff-8b86-d011-b42d-00c04fc964ff",
    ];

    private static readonly (string Name, Func<DbDataReader, object?> Read)[] Getters =
    [
        ("Boolean", r => r.GetBoolean(0)), ("Byte", r => r.GetByte(0)), ("Char", r => r.GetChar(0)), ("Int16", r => r.GetInt16(0)),
        ("Int32", r => r.GetInt32(0)), ("Int64", r => r.GetInt64(0)), ("Float", r => r.GetFloat(0)), ("Double", r => r.GetDouble(0)),
        ("Decimal", r => r.GetDecimal(0)), ("String", r => r.GetString(0)), ("Guid", r => r.GetGuid(0)), ("Value", r => r.GetValue(0)),
        ("DateTime", r => r.GetDateTime(0)), ("Stream", r => r.GetStream(0)), ("TextReader", r => r.GetTextReader(0)),
        ("Bytes", r => r.GetBytes(0, 0, new byte[9], 1, 8)), ("Chars", r => r.GetChars(0, 0, new char[9], 1, 8)),
        ("FieldType", r => r.GetFieldType(0)), ("DataTypeName", r => r.GetDataTypeName(0)), ("IsDBNull", r => r.IsDBNull(0)),
        Of<sbyte>(), Of<ushort>(), Of<uint>(), Of<ulong>(), Of<int?>(), Of<bool?>(), Of<DayOfWeek>(), Of<byte[]>(), Of<object>(),
        Of<DateTimeOffset>(), Of<DateOnly>(), Of<TimeOnly>(), Of<TimeSpan>(), Of<Stream>(), Of<TextReader>(),
    ];

    private readonly TestStore _store = new("CREATE TABLE t (v)");

    [Fact]
    public void Every_getter_must_read_every_storage_class_as_Microsoft_Data_Sqlite_does()
    {
        using SqliteConnection reference = new("Data Source=:memory:");
        reference.Open();
        string[] values = ["NULL", "x'ff01'", .. Numbers, .. Texts.Select(t => $"'{t}'"), .. Texts.Select(t => $"CAST('{t}' AS BLOB)")];

        string[] differences =
        [
            .. from value in values
               from getter in Getters
               let results = (Expected: Read(reference, value, getter.Read), Actual: Read(_store.Sql, value, getter.Read))
               where !Equals(results.Expected, results.Actual)
               select $"{value} as {getter.Name}: {results}",
        ];

        Assert.True(differences is [], string.Join('\n', differences));
    }

    [Theory]
    [InlineData("''", 0, false)]
    [InlineData("'1'", 1, true)]
    [InlineData("'true'", 0, true)]
    public void Text_must_be_read_as_a_number_and_as_a_Boolean(string value, int number, bool flag) =>
        Assert.Equal((number, flag), Read(_store.Sql, value, row => (row.GetInt32(0), row.GetBoolean(0))));

    public void Dispose() => _store.Dispose();

    private static (string, Func<DbDataReader, object?>) Of<T>() => ($"{typeof(T)}", row => row.GetFieldValue<T>(0));

    private static object? Read(DbConnection connection, string value, Func<DbDataReader, object?> getter)
    {
        using DbDataReader row = (DbDataReader)connection.ExecuteReader($"SELECT {value}");
        Assert.True(row.Read());
        try
        {
            return getter(row) switch
            {
                byte[] bytes => Convert.ToHexString(bytes),
                Stream stream => Convert.ToHexString(new BinaryReader(stream).ReadBytes(100)),
                TextReader text => text.ReadToEnd(),
                DateTimeOffset time => time.ToString("O", CultureInfo.InvariantCulture),
                var other => other,
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException or InvalidOperationException
            or InvalidCastException)
        {
            return "throws";
        }
    }
}
