namespace RaftActors.LifeCycle.Tests;

/// <summary>What the life-cycle program prints about one life.</summary>
/// <param name="Text">The verdict, the hash of the trace, and what has failed. It is the same in every run of the plan.</param>
internal sealed record LifeReport(string Text)
{
    public bool HasPassed => Text.StartsWith("passed", StringComparison.Ordinal);

    public void MustHavePassed() => Assert.True(HasPassed, Text);
}
