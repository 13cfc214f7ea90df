using Xunit.Abstractions;

namespace RaftActors.Coordination.Tests.Simulation;

/// <summary>Holders compete on three real voters in virtual time. RAFT_SEED repeats a run.</summary>
public sealed class LockSimulationSpec(ITestOutputHelper output)
{
    [Fact]
    public void Holders_must_never_overlap_under_faults() => Run(TimeSpan.FromSeconds(100));

    [Fact]
    [Trait("Tier", "Extended")]
    public void Holders_must_never_overlap_in_a_long_run() => Run(TimeSpan.FromMinutes(10));

    private void Run(TimeSpan duration)
    {
        using LockSimulation simulation = new();
        simulation.RunWithFaults(duration);
        simulation.HealAndAssertNoLockIsStuck();
        simulation.AssertWaitersAreServedInOrder();
        output.WriteLine($"{simulation.Grants} grants, {simulation.Takeovers} of them after a loss or a crash");
        Assert.True(simulation.Takeovers > 0, "No lock was taken over from a failed holder.");
    }
}
