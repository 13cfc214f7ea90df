namespace RaftActors.Analyzers.Tests;

/// <summary>Conversions whose results depend on the version of .NET, beside similar ones that do not.</summary>
[Trait("Tier", "Quick")]
public sealed class ConversionSpec
{
    [Fact]
    public Task Conversions_that_differ_between_runtimes_must_be_reported() => Sample.CheckHandlersAsync(
        """
        _total += (decimal)c.Price; // RAFT012
        return (decimal?)(float?)c.Price; // RAFT012
        return new decimal(c.Price); // RAFT012
        return Convert.ToDecimal(c.Price); // RAFT012
        return Convert.ToDecimal((object)c.Price, CultureInfo.InvariantCulture); // RAFT012
        return Convert.ChangeType(c.Price, typeof(decimal), CultureInfo.InvariantCulture); // RAFT012
        return decimal.CreateChecked(c.Price); // RAFT012
        return new[] { c.Price }.Select(Convert.ToDecimal); // RAFT012
        return (decimal)1.23; // RAFT012
        return (double)_total; // RAFT012
        return decimal.ToSingle(_total); // RAFT012
        return Convert.ToDouble(_total); // RAFT012
        return (Half)_total; // RAFT012
        return (double)new System.Numerics.BigInteger(c.Count); // RAFT012
        return Math.Round(c.Price, 2); // RAFT012
        return MathF.Round((float)c.Price, 2, MidpointRounding.AwayFromZero); // RAFT012
        return (long)(c.Price * 100); // RAFT012
        return (byte?)c.Price; // RAFT012
        return double.ConvertToIntegerNative<int>(c.Price); // RAFT012
        return checked((long)Math.Round(c.Price * 100));
        return Convert.ToInt64(c.Price) + int.CreateSaturating(c.Price) + (int)2.5;
        return (decimal)100.0 + (decimal)c.Count + new decimal(c.Count) + Convert.ToDecimal(c.Count) + Math.Round(_total, 2);
        return (float)c.Price + (double)c.Count + (long)_total + Math.Round(c.Price, MidpointRounding.AwayFromZero);
        _log.LogInformation("Total {Total}", (double)_total);
        """,
        "decimal _total; ILogger _log;");
}
