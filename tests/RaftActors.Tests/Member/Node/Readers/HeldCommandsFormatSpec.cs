using RaftActors.Features.Tables;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Tests.Members.Node.Readers;

/// <summary>The snapshot section with the commands that readers hold. The sample must never change.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldCommandsFormatSpec
{
    private const string Sample =
        "010000003B000000" + "0700000033000000" + "0A00000000000000" + "02000000" + "1400000000000000" + "07000000"
        + "9001000000000000" + "08000000" + "0101AA" + "0A02BBCC" + "AC0205" + "0102030405";

    private const string State = "FEED";

    [Fact]
    public void Section_must_be_written_as_the_sample()
    {
        using MemoryStream chunks = new();
        using BinaryWriter to = new(chunks);
        HeldCommands.WriteCommand(to, new LogIndex(10), new LogIndex(11), [0xAA]);
        HeldCommands.WriteCommand(to, new LogIndex(10), new LogIndex(20), [0xBB, 0xCC]);
        HeldCommands.WriteCommand(to, new LogIndex(20), new LogIndex(320), [1, 2, 3, 4, 5]);
        byte[] table = HeldCommands.EncodeTable([(new LogIndex(10), new LogIndex(20), 7), (new LogIndex(20), new LogIndex(400), 8)]);

        byte[] written = [.. SnapshotContent.HeadWithExtension(0, table.Length + chunks.Length), .. table, .. chunks.ToArray()];

        Assert.Equal(Sample, Convert.ToHexString(written));
        Assert.Equal("0101000009000000" + "0701000001000000", Convert.ToHexString(SnapshotContent.HeadWithExtension(0, (1L << 32) + 1)));
    }

    [Fact]
    public async Task Sample_must_be_read_from_blocks_of_any_size()
    {
        foreach (int size in (int[])[1, 5, 100])
        {
            PiecedBytes content = new();
            foreach (byte[] block in Convert.FromHexString(Sample + State).Chunk(size))
            {
                content.Add(block.Length, () => Task.FromResult<ReadOnlyMemory<byte>>(block));
            }

            HeldCommands held = (await HeldCommands.LoadAsync(content))!;

            Assert.Equal(10, held.After.Value);
            Assert.Equal("11:AA 20:BBCC to 20", await ReadAsync(held, 19));
            Assert.Equal("320:0102030405 to 400", await ReadAsync(held, 20));
            Assert.Null(await ReadAsync(held, 400));
        }
    }

    [Fact]
    public async Task State_machine_must_get_only_its_own_bytes()
    {
        using MemoryStream content = new(Convert.FromHexString(Sample + State));
        List<SnapshotSection> sections = [];

        await SnapshotContent.ReadPrefixAsync(content, null, sections);

        Assert.Empty(sections);
        Assert.Equal(State, Convert.ToHexString(content.ToArray()[(int)content.Position..]));
    }

    private static async Task<string?> ReadAsync(HeldCommands held, long position) =>
        await held.ReadAsync(new LogIndex(position)) is var (commands, last)
            ? $"{string.Join(' ', commands.Select(c => $"{c.Index}:{Convert.ToHexString(c.Entry)}"))} to {last}"
            : null;
}
