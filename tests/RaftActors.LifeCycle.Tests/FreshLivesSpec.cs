using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests;

/// <summary>Runs lives that have never run before. Each is a row, so that a failure hides no other and a run can resume.</summary>
[Trait("Tier", "Search")]
public sealed class FreshLivesSpec(LifeProcess lives) : IClassFixture<LifeProcess>
{
    public static TheoryData<int> Offsets => [.. Enumerable.Range(0, TestSeed.CountOr(140))];

    [Theory]
    [MemberData(nameof(Offsets))]
    public Task A_service_keeps_its_promises_through_a_fresh_life(int offset) => lives.RunAsync($"{TestSeed.Fresh() + offset}");
}
