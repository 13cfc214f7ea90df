extern alias Node;

using System.Text;
using Node::RaftActors.Node.Migration;
using Node::RaftActors.Node.Records;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Records;

[Trait("Tier", "Quick")]
public sealed class PayloadFileSpec
{
    [Theory]
    [InlineData("utf-8", "{\"é\":\n1}")]
    [InlineData("utf-8", "\uFEFF{\"é\":\r\n1}\r\n\r\n")]
    [InlineData("utf-16", "\uFEFF{\"é\":\r\n1}\r\n")]
    [InlineData("utf-16BE", "\uFEFF{\"é\":\n1}\n")]
    public void What_an_editor_does_to_text_must_be_undone(string encoding, string text) => Assert.Equal(
        "{\"é\":\n1}"u8.ToArray(), PayloadFile.Restore(Encoding.GetEncoding(encoding).GetBytes(text), "{}"u8.ToArray(), []));

    [Theory]
    [InlineData("0801", "08020D0A")]
    [InlineData("0801", "41004200")]
    [InlineData("0801", "00410042")]
    [InlineData("EFBBBF610D0A", "EFBBBF620D0A")]
    public void Binary_payloads_and_what_the_old_one_had_must_stay(string old, string file)
    {
        List<string> notes = [];

        Assert.Equal(file, Convert.ToHexString(PayloadFile.Restore(Convert.FromHexString(file), Convert.FromHexString(old), notes)));
        Assert.Empty(notes);
    }

    [Theory]
    [InlineData("61", "FFFE0100")]
    [InlineData("61", "FFFE00D8")]
    [InlineData("61", "61E9")]
    [InlineData("7B7D", "7B007D00")]
    [InlineData("7B7D", "007B007D")]
    [InlineData("7B7D", "FFFE00007B000000")]
    public void What_may_be_text_or_binary_must_stay_with_a_warning(string old, string file)
    {
        List<string> notes = [];

        Assert.Equal(file, Convert.ToHexString(PayloadFile.Restore(Convert.FromHexString(file), Convert.FromHexString(old), notes)));
        Assert.Contains("save it as UTF-8", Assert.Single(notes), StringComparison.Ordinal);
    }

    [Fact]
    public void Text_that_replaces_a_damaged_payload_must_be_converted()
    {
        List<string> notes = [];

        Assert.Equal("{}"u8.ToArray(), PayloadFile.Restore(Convert.FromHexString("FFFE7B007D00"), Convert.FromHexString("7B00FF"), notes));
        Assert.Contains("in UTF-8", Assert.Single(notes), StringComparison.Ordinal);
    }

    [Fact]
    public void Broken_JSON_must_be_reported_with_its_line()
    {
        Assert.Null(PayloadFile.JsonErrorIn("{\"a\":[1]}"u8.ToArray()));
        Assert.Equal(2, PayloadFile.JsonErrorIn("{\"a\":\n[1,]}"u8.ToArray()));
        Assert.Equal(1, PayloadFile.JsonErrorIn([]));
    }

    [Fact]
    public async Task A_file_above_the_limit_must_be_refused()
    {
        using TemporaryFolder folder = new();
        await PayloadFile.SaveAsync(folder.File("payload"), new byte[100_000]);

        Assert.Equal(100_000, (await PayloadFile.ReadAsync(folder.File("payload"), 100_000)).Length);
        await Assert.ThrowsAsync<MigrationException>(() => PayloadFile.ReadAsync(folder.File("payload"), 99_999));
    }
}
