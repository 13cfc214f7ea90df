using RaftActors.Node.Output;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Scripts read these lines, so their bytes must not change.</summary>
[Trait("Tier", "Quick")]
public sealed class JsonLineSpec
{
    [Fact]
    public void Records_must_be_compact_and_readable() => Assert.Equal(
        """{"id":"é<\"\n","tags":["a","b"],"serializer":null,"bytes":-7}""",
        JsonLine.Compact.Of(("id", "é<\"\n"), ("tags", (string[])["a", "b"]), ("serializer", null), ("bytes", -7)));

    [Fact]
    public void Rows_of_SQL_must_have_spaces() => Assert.Equal(
        """{"a\"": 1, "b": {"base64": "+/8="}}""", JsonLine.Spaced.Of(("a\"", 1L), ("b", (byte[])[0xFB, 0xFF])));

    [Theory]
    [InlineData(long.MinValue, "-9223372036854775808")]
    [InlineData(7.0, "7.0")]
    [InlineData(0.1 + 0.2, "0.30000000000000004")]
    [InlineData(1e21, "1E+21")]
    [InlineData(double.NegativeInfinity, "-9e999")]
    public void Numbers_must_keep_their_digits_and_their_type(object value, string text) => Assert.Equal(text, JsonLine.Number(value));
}
