using System.Reflection;
using RaftActors.Logs;

namespace RaftActors.Tests.Api.Answers;

[Trait("Tier", "Quick")]
public sealed class ExceptionTextSpec
{
    private static readonly IOException Cause = new("No route.");

    [Theory]
    [InlineData("Authentication failed, see inner exception.", "Authentication failed: No route.")]
    [InlineData("Saving failed. See the inner exception for details.", "Saving failed: No route.")]
    [InlineData("Failed to connect", "Failed to connect: No route.")]
    [InlineData("Cannot read: No route. Try later.", "Cannot read: No route. Try later.")]
    public void A_cause_must_be_named_once(string outer, string expected) =>
        Assert.Equal(expected, new InvalidOperationException(outer, Cause).FullMessage());

    [Fact]
    public void Wrappers_must_be_left_out() => Assert.Equal(
        "No route.", new AggregateException(new AggregateException(new TargetInvocationException(Cause)), Cause).FullMessage());

    [Fact]
    public void Our_own_message_must_stay_as_it_is() =>
        Assert.Equal("Node 2 is down.", new RaftActorsException("Node 2 is down.", Cause).FullMessage());
}
