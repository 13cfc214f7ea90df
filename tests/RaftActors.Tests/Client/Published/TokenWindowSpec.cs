using RaftActors.Internal.Client.Published;
using Xunit;

namespace RaftActors.Tests.Client.Published;

/// <summary>The tokens by which a member recognizes what a peer sends twice.</summary>
[Trait("Tier", "Quick")]
public sealed class TokenWindowSpec
{
    private readonly TokenWindow _window = new();

    [Theory]
    [InlineData(1UL, 1)]
    [InlineData(ulong.MaxValue - 100, 3)]
    [InlineData(100UL, -1)]
    [InlineData(7UL, 1000)]
    public void Newest_tokens_must_be_recognized_and_old_ones_forgotten(ulong first, long step)
    {
        for (int i = 0; i < 3 * TokenWindow.Capacity; i++)
        {
            Assert.True(_window.Add(Token(i)));
            Assert.False(_window.Add(Token(i)));
            Assert.False(_window.Add(Token(Math.Max(0, i - TokenWindow.Capacity + 1))));
        }

        Assert.True(_window.Add(first));

        ulong Token(int number) => unchecked(first + (ulong)(number * step));
    }

    [Fact]
    public void Long_run_of_proposals_must_take_little_memory()
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (ulong token = 1; token < 10 * TokenWindow.Capacity; token++)
        {
            _window.Add(token);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 * 1024);
    }
}
