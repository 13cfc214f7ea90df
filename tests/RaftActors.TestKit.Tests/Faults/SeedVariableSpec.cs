using RaftActors.TestKit.Local;
using RaftActors.Tests.Shared;

namespace RaftActors.TestKit.Tests.Faults;

/// <summary>How the test kit reads <c>RAFT_SEED</c>. These tests run alone, because the variable belongs to the whole process.</summary>
[Trait("Tier", "Quick")]
[Collection(Alone.Name)]
public sealed class SeedVariableSpec : IDisposable
{
    private readonly string? _original = Environment.GetEnvironmentVariable(TestSeed.Variable);

    public void Dispose() => Environment.SetEnvironmentVariable(TestSeed.Variable, _original);

    [Theory]
    [InlineData("1234.")]
    [InlineData("-1")]
    [InlineData("18446744073709551616")]
    public async Task A_malformed_seed_must_be_reported(string text)
    {
        Environment.SetEnvironmentVariable(TestSeed.Variable, text);

        FormatException error = await Assert.ThrowsAsync<FormatException>(
            () => StateMachineCheck.RunWithFaultsAsync(() => new Invoices(), [5]));

        Assert.Contains($"RAFT_SEED is '{text}'. Set it to an integer", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_largest_seed_must_be_used()
    {
        Environment.SetEnvironmentVariable(TestSeed.Variable, $"{ulong.MaxValue}");
        Assert.Equal(ulong.MaxValue, ClusterRandom.FreshSeed());
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public void An_unset_or_empty_variable_must_give_fresh_seeds(string? text)
    {
        Environment.SetEnvironmentVariable(TestSeed.Variable, text);
        Assert.True(Enumerable.Range(0, 3).Select(_ => ClusterRandom.FreshSeed()).Distinct().Count() > 1);
    }
}
