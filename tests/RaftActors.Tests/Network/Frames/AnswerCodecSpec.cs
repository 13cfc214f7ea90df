using RaftActors.Internal.Network.Frames;

namespace RaftActors.Tests.Network.Frames;

/// <summary>A reason of any length reaches a remote caller.</summary>
[Trait("Tier", "Quick")]
public sealed class AnswerCodecSpec
{
    private const int SmallestFrame = 32_000;

    [Theory]
    [InlineData("", "雪")]
    [InlineData("", "😀")]
    [InlineData("a", "😀")]
    public void A_long_reason_must_be_cut_between_characters_and_fit_the_smallest_frame(string start, string repeated)
    {
        string reason = start + string.Concat(Enumerable.Repeat(repeated, 50_000));
        byte[] bytes = new byte[4 + AnswerCodec.TextSize(reason)];

        Assert.Equal(bytes.Length, AnswerCodec.WriteText(reason, bytes));
        Assert.InRange(bytes.Length, 8000, SmallestFrame - 4000);
        Assert.True(AnswerCodec.TryReadText(bytes, out string? read, out _));
        Assert.StartsWith(read!, reason, StringComparison.Ordinal);
    }
}
