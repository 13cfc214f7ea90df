using System.Data;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Dapper;
using RaftActors.Sqlite.Ado;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>On every runtime, a float is read as the decimal that .NET 10 makes of it.</summary>
[Trait("Tier", "Quick")]
public sealed class DecimalSpec
{
    [Theory]
    [InlineData("19.99", "19.99")]
    [InlineData("0.1 + 0.2", "0.3")]
    [InlineData("-2.0 / 3", "-0.666666666666667")]
    [InlineData("1e23", "100000000000000000000000")]
    [InlineData("10.0", "10")]
    public void Decimal_column_must_be_read_with_15_digits(string value, string expected)
    {
        using TestStore store = new("CREATE TABLE prices (amount DECIMAL(18,2))");
        store.Apply($"INSERT INTO prices VALUES ({value})");

        using IDataReader row = store.Sql.ExecuteReader("SELECT amount FROM prices");

        Assert.True(row.Read());
        Assert.Equal(expected, row.GetDecimal(0).ToString(CultureInfo.InvariantCulture));
    }

    [Fact]
    public void Conversion_must_give_the_bits_of_NET_10()
    {
        // Recorded with the cast of .NET 10, for runtimes whose cast is no reference.
        string all = string.Join(' ', Numbers(new Random(1)).Select(number => BitsOf(() => SqlValues.As<decimal?>(number)!.Value)));
        Assert.Equal("339F3E2470A189907239A19D18EFFB3A", Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes(all)), 0, 16));
        if (Environment.Version.Major == 10)
        {
            Assert.DoesNotContain(
                Numbers(new Random(TestSeed.Fresh())), n => BitsOf(() => (decimal)n) != BitsOf(() => SqlValues.As<decimal>(n)));
        }
    }

    private static IEnumerable<double> Numbers(Random random)
    {
        double[] edges =
        [
            0, double.NaN, double.PositiveInfinity, .. Enumerable.Range(-100, 200).Select(power => Math.ScaleB(1, power)),
            .. from power in Enumerable.Range(-31, 62)
               from digits in (string[])["1", "5", "9.999999999999995"]
               select Parse($"{digits}e{power}"),
        ];
        IEnumerable<double> drawn = Enumerable.Range(0, 30_000).Select(i => (i % 3) switch
        {
            0 => random.NextInt64(1L << random.Next(1, 60)) / 100.0,
            1 => Math.ScaleB(random.NextInt64(1L << 52, 1L << 53), random.Next(-150, 44)),
            _ => Parse($"{random.NextInt64(100_000_000_000_000, 1_000_000_000_000_000)}5e{random.Next(-44, 13)}"),
        });
        return edges.Concat(drawn).SelectMany(number => (double[])[number, -number, Math.BitIncrement(number), Math.BitDecrement(number)]);

        static double Parse(FormattableString text) => double.Parse(FormattableString.Invariant(text), CultureInfo.InvariantCulture);
    }

    private static string BitsOf(Func<decimal> convert)
    {
        try
        {
            return string.Join(',', decimal.GetBits(convert()).Select(bits => (uint)bits));
        }
        catch (OverflowException)
        {
            return "overflow";
        }
    }
}
