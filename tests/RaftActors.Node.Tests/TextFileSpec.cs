using System.IO.Pipelines;
using System.Text;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration.Files;
using RaftActors.Node.Commands;
using RaftActors.Node.Queries;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>A file gives the same result in every encoding. SavedFilesSpec covers HOCON, and PlainFileSpec covers dumps.</summary>
[Trait("Tier", "Quick")]
public sealed class TextFileSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public static TheoryData<string, string> Encodings => new()
    {
        { "utf-8", "" }, { "utf-8", "\uFEFF" },
        { "utf-16", "\uFEFF" }, { "utf-16BE", "\uFEFF" },
        { "utf-32", "\uFEFF" }, { "utf-32BE", "\uFEFF" },
    };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task Text_must_be_read_exactly(string encoding, string mark)
    {
        foreach (string text in (string[])["", "x", "#一 é 😀\n", "\r\n\r\nSELECT 'a\r\nb';\r\n\r\n"])
        {
            string file = Save("text", encoding, mark + text);

            Assert.Equal(text, await TextFile.ReadAsync(file, 1000, default));
            Assert.Equal(text, await SqlInput.ReadAsync(file, default));
        }
    }

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task Application_settings_must_say_the_same(string encoding, string mark)
    {
        string file = Save("appsettings.json", encoding, mark + "\r\n{ \"Raft\": {\r\n\r\n\"DataPath\": \"雪\" } }\r\n");

        Assert.Equal("雪", (await AppSettingsFile.TryReadAsync(file, default))!.DataPath);
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public async Task Wide_text_without_a_mark_must_be_refused_with_the_cause(string encoding)
    {
        string file = Save("text.json", encoding, "// 1");

        Exception[] errors =
        [
            await Assert.ThrowsAsync<HoconFileException>(() => NodeSettings.LoadAsync(file, default)),
            await Assert.ThrowsAsync<HoconFileException>(() => AppSettingsFile.TryReadAsync(file, default)),
            await Assert.ThrowsAsync<InvalidDataException>(() => SqlInput.ReadAsync(file, default)),
        ];

        Assert.All(errors, error => Assert.Contains("UTF-16 with a byte order mark", error.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("610A27E927")]
    [InlineData("610A00")]
    [InlineData("FFFE0A010A0000DC6100")]
    [InlineData("FEFF0061000A00")]
    public async Task SQL_that_is_not_text_must_be_refused_with_its_line(string bytes)
    {
        await File.WriteAllBytesAsync(_folder.File("bad.sql"), Convert.FromHexString(bytes));

        Exception error = await Assert.ThrowsAsync<InvalidDataException>(() => SqlInput.ReadAsync(_folder.File("bad.sql"), default));

        Assert.Contains("bad.sql, line 2:", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("61E9")]
    [InlineData("FFFE610000DC")]
    public void Invalid_bytes_must_be_marked_for_the_parser(string bytes) =>
        Assert.Equal($"a{TextFile.NotText}", TextFile.Decode(Convert.FromHexString(bytes)));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bytes_must_be_read_unchanged_up_to_the_limit(bool isPipe)
    {
        byte[] bytes = [0xFF, 0xFE, .. Enumerable.Range(0, 200_000).Select(i => (byte)i)];

        Assert.Equal(bytes, await TextFile.ReadBytesAsync(Open(), bytes.Length, default));
        Assert.Null(await TextFile.ReadBytesAsync(Open(), bytes.Length - 1, default));

        Stream Open() => isPipe ? PipeReader.Create(new MemoryStream(bytes)).AsStream() : new MemoryStream(bytes);
    }

    private string Save(string name, string encoding, string text)
    {
        File.WriteAllBytes(_folder.File(name), Encoding.GetEncoding(encoding).GetBytes(text));
        return _folder.File(name);
    }
}
