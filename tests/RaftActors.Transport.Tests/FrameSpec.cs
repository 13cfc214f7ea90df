using System.Buffers.Binary;
using Google.Protobuf;
using RaftActors.Transport.Connections;

namespace RaftActors.Transport.Tests;

/// <summary>Messages become bytes and messages again, however the network cuts them.</summary>
[Trait("Tier", "Quick")]
public sealed class FrameSpec
{
    private const int Maximum = 1_000_000;

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    public async Task Frames_must_arrive_as_written_however_they_are_cut(int seed, bool bigEndian)
    {
        Random random = new(seed);
        int[] sizes = [200_000, 65_536, 300, 300, 300, 300, 300, 300, 300, 300];
        byte[][] frames = [.. Enumerable.Range(0, 300).Select(_ => Bytes(random, sizes[random.Next(sizes.Length)]))];
        Recorder channel = new();
        FrameWriter writer = new(channel, int.MaxValue, bigEndian, e => Assert.Fail(e.ToString()), _ => false);

        foreach (byte[] frame in frames)
        {
            int[] cuts = [.. new[] { random.Next(frame.Length + 1), random.Next(frame.Length + 1) }.Order()];
            Assert.True(random.Next(2) == 0
                ? writer.Write(ByteString.CopyFrom(frame))
                : writer.Write([frame.AsMemory(..cuts[0]), frame.AsMemory(cuts[0]..cuts[1]), frame.AsMemory(cuts[1]..)]));
        }

        List<byte[]> read = [];
        FrameReader reader = new(Maximum, bigEndian, frame => read.Add(frame.ToByteArray()));
        ReadOnlySpan<byte> sent = channel.Sent.ToArray();
        while (sent.Length > 0)
        {
            Span<byte> free = reader.Free.Span;
            int cut = Math.Min(Math.Min(random.Next(1, 100_000), free.Length), sent.Length);
            sent[..cut].CopyTo(free);
            reader.Add(cut);
            sent = sent[cut..];
        }

        await writer.CompleteAsync();
        Assert.Equal(frames.Length, read.Count);
        Assert.All(frames.Zip(read), pair => Assert.True(pair.First.AsSpan().SequenceEqual(pair.Second)));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(int.MinValue)]
    [InlineData(Maximum + 1)]
    public void A_length_that_is_not_allowed_must_be_refused(int length)
    {
        FrameReader reader = new(Maximum, bigEndian: false, _ => Assert.Fail("There is no frame."));
        BinaryPrimitives.WriteInt32LittleEndian(reader.Free.Span, length);

        FrameSizeException refused = Assert.Throws<FrameSizeException>(() => reader.Add(4));

        Assert.Contains($"{length} bytes; maximum-frame-size is {Maximum}", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_frame_without_content_must_be_passed_over()
    {
        List<int> lengths = [];
        FrameReader reader = new(Maximum, bigEndian: false, frame => lengths.Add(frame.Length));
        new byte[] { 0, 0, 0, 0, 1, 0, 0, 0, 7 }.CopyTo(reader.Free);

        reader.Add(9);

        Assert.Equal([1], lengths);
    }

    [Fact]
    public async Task What_is_written_while_a_write_is_under_way_must_leave_together_and_within_the_bound()
    {
        Recorder channel = new() { Gate = new TaskCompletionSource() };
        FrameWriter writer = new(channel, highWaterMark: 1000, bigEndian: false, e => Assert.Fail(e.ToString()), _ => false);
        ByteString frame = ByteString.CopyFrom(new byte[100]);
        Assert.True(writer.Write(frame));

        int taken = 0;
        while (writer.Write(frame))
        {
            taken++;
        }

        Assert.Equal(10, taken);
        Assert.Equal(1000, writer.WaitingBytes);
        Task complete = writer.CompleteAsync();
        Assert.False(complete.IsCompleted);
        channel.Gate.SetResult();
        await complete;
        Assert.Equal(2, channel.Writes);
        Assert.Equal(11 * 104, channel.Sent.Count);
        Assert.Equal(0, writer.WaitingBytes);
        Assert.False(writer.Write(frame));
    }

    [Fact]
    public async Task After_a_failed_write_nothing_more_must_be_taken()
    {
        List<Exception> failures = [];
        Recorder channel = new() { Failure = new IOException("broken") };
        FrameWriter writer = new(channel, highWaterMark: 1000, bigEndian: false, failures.Add, _ => false);

        writer.Write(ByteString.CopyFromUtf8("lost"));

        Assert.Equal("broken", Assert.Single(failures).Message);
        Assert.False(writer.Write(ByteString.CopyFromUtf8("refused")));
        await writer.CompleteAsync();
    }

    private static byte[] Bytes(Random random, int most)
    {
        byte[] bytes = new byte[random.Next(1, most)];
        random.NextBytes(bytes);
        return bytes;
    }

    private sealed class Recorder : ByteChannel
    {
        public List<byte> Sent { get; } = [];

        public int Writes { get; private set; }

        public TaskCompletionSource? Gate { get; init; }

        public Exception? Failure { get; init; }

        public override bool HasBacklog => Writes > 0 && Gate is { Task.IsCompleted: false };

        public override void Send(ReadOnlySpan<byte> bytes)
        {
            if (Failure is not null)
            {
                throw Failure;
            }

            Writes++;
            Sent.AddRange(bytes);
        }

        public override Task FlushAsync() => Gate!.Task;

        public override void Flush() => throw new NotSupportedException();

        public override ValueTask FinishSendingAsync() => throw new NotSupportedException();

        public override void Dispose() => throw new NotSupportedException();

        public override int Receive(Span<byte> into) => throw new NotSupportedException();

        public override ValueTask<int> ReceiveAsync(Memory<byte> into) => throw new NotSupportedException();
    }
}
