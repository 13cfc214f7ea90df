using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Network.Compression;
using RaftActors.Internal.Network.Frames;
using RaftActors.Persistence;
using RaftActors.Remoting;
using RaftActors.Tests.Compatibility;

namespace RaftActors.Tests.Network.Compression;

/// <summary>
/// What is compressed comes back as it was; what does not shrink stays as it is; damage is noticed; old samples are read.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class CompressionSpec : Akka.TestKit.Xunit2.TestKit
{
    private const int Most = 1 << 20;

    private static readonly NodeId From = new(1);
    private static readonly NodeId To = new(2);
    private static readonly byte[] Sample = [.. "ab"u8, .. new byte[500]];

    private readonly JournalSerializer _serializer;

    public CompressionSpec() => _serializer = new JournalSerializer((ExtendedActorSystem)Sys);

    public static TheoryData<string, string> Kinds => new()
    {
        { "lz4", "zeros" }, { "lz4", "text" }, { "lz4", "noise" }, { "zstd", "zeros" }, { "zstd", "text" }, { "zstd", "noise" },
    };

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Entries_and_frames_must_come_back_as_they_were_and_only_shrink(string algorithm, string kind)
    {
        byte[] data = DataOf(kind);
        EntryBatch batch = BatchOf(data);
        BatchPacking.Pack(batch, Settings(algorithm));
        JournaledEvent entries = JournaledEvent.For(new EntriesAppended(batch));
        string manifest = _serializer.Manifest(entries);
        byte[] stored = _serializer.ToBinary(entries);
        PeerFrame frame = UserMessageBody.Encode(7, data, default, From, To);
        PeerFrame sent = FramePacking.Pack(frame, Settings(algorithm), default, From, To);

        Assert.Equal(kind == "noise" ? "E1" : "E2", manifest);
        int most = kind switch { "zeros" => data.Length / 100, "text" => data.Length / 3, _ => data.Length + 100 };
        Assert.InRange(stored.Length, 1, most);
        Assert.InRange(sent.Bytes.Length, 1, most);
        Assert.Equal(batch.Encoded.ToArray(), BatchIn(_serializer.FromBinary(stored, manifest)));
        if (sent != frame)
        {
            Assert.True(
                PeerFrameHeader.TryRead(sent.Bytes, out PeerFrameHeader header, out ReadOnlyMemory<byte> body, out string? error), error);
            Assert.Equal(PeerFrameType.Compressed, header.Type);
            Assert.True(FramePacking.TryUnpack(body.Span, Most, out PeerFrame? read, out error), error);
            Assert.Equal(frame.Bytes.ToArray(), read.Bytes.ToArray());
        }
    }

    [Theory]
    [InlineData("E2 lz4")]
    [InlineData("E2 zstd")]
    [InlineData("S4 lz4")]
    public void What_was_stored_once_must_be_read_for_ever_and_damage_be_noticed(string name)
    {
        // Not written again here: another version of the algorithms may make other bytes, which is no harm.
        string manifest = name[..2];
        byte[] stored = Convert.FromHexString(FrozenBytesSpec.Frozen($"stored {name}"));
        byte[] plain = manifest == "E2" ? BatchOf(Sample).Encoded.ToArray() : Sample;
        Assert.Equal(plain, BatchIn(_serializer.FromBinary(stored, manifest)));
        for (int bit = 0; bit < stored.Length * 8; bit++)
        {
            byte[] bad = [.. stored];
            bad[bit / 8] ^= (byte)(1 << (bit % 8));
            object read = _serializer.FromBinary(bad, manifest);
            Assert.True(read is UnreadableEvent || BatchIn(read).AsSpan().SequenceEqual(plain), $"bit {bit}");
        }
    }

    [Fact]
    public void Sizes_must_be_believed_only_up_to_what_is_allowed()
    {
        PeerFrame frame = UserMessageBody.Encode(7, new byte[Most], default, From, To);
        ReadOnlySpan<byte> body = FramePacking.Pack(frame, Settings("lz4"), default, From, To).Bytes.Span[PeerFrameHeader.Size..];
        Assert.False(FramePacking.TryUnpack(body, Most, out _, out string? error));
        Assert.Contains($"allowed are up to {Most}", error, StringComparison.Ordinal);

        // And nothing is packed twice: what is inside could be larger each time.
        PeerFrame once = FramePacking.Pack(frame, Settings("lz4"), default, From, To);
        PeerFrame twice = FramePacking.Pack(once, Settings("zstd"), default, From, To);
        Assert.False(FramePacking.TryUnpack(twice.Bytes.Span[PeerFrameHeader.Size..], Most, out _, out error));
        Assert.Contains("never compressed", error, StringComparison.Ordinal);
    }

    [Fact]
    public void What_came_compressed_must_be_stored_plain_where_compression_is_off()
    {
        EntryBatch batch = BatchOf(DataOf("text"));
        BatchPacking.Pack(batch, Settings("zstd"));
        Assert.True(BatchPacking.TryDecode(BatchPacking.Shortest(batch), Most, out EntryBatch? received, out string? error), error);
        Assert.Equal("E2", _serializer.Manifest(JournaledEvent.For(new EntriesAppended(received))));
        BatchPacking.Pack(received, Settings("off"));
        Assert.Equal("E1", _serializer.Manifest(JournaledEvent.For(new EntriesAppended(received))));
    }

    private static byte[] BatchIn(object read) => read switch
    {
        JournaledEntries entries => entries.Entries.Batch.Encoded.ToArray(),
        StoredSnapshotBlock block => block.Data.ToArray(),
        UnreadableEvent unreadable => throw new InvalidOperationException(unreadable.Error),
        _ => throw new InvalidOperationException(),
    };

    private static StreamSettings Settings(string algorithm) => new RaftSettings(ConfigurationFactory.ParseString(
        $"raft-actors.stream-defaults {{ compression = {algorithm}, compression-threshold = 64b }}")
        .WithFallback(RaftSettings.Reference())).StreamDefaults;

    private static EntryBatch BatchOf(byte[] data) =>
        EntryBatch.Create(new Term(2), new LogIndex(5), [new ProposedEntry(EntryKind.Normal, data)]);

    private static byte[] DataOf(string kind)
    {
        byte[] data = new byte[100_000];
        if (kind == "text")
        {
            string text = string.Concat(Enumerable.Range(0, 10_000).Select(i => $"the balance of account {i * 7919 % 10_007} is {i}; "));
            Encoding.UTF8.GetBytes(text).AsSpan(0, data.Length).CopyTo(data);
        }
        else if (kind == "noise")
        {
            new Random(1).NextBytes(data);
        }

        return data;
    }
}
