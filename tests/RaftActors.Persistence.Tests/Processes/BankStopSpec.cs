using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>examples/Bank as a developer starts and stops it.</summary>
[Trait("Tier", "Extended")]
public sealed class BankStopSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task A_single_node_must_finish_its_writes_and_release_its_leases_before_its_voter_stops()
    {
        using BankProcesses bank = new(nodes: 1, output);

        // With these timeouts, a phase that needs the journal in vain never ends, and a lease that was not released never expires.
        const string Timeouts = """
            akka.coordination.lease.raft.heartbeat-timeout = 1h
            akka.coordinated-shutdown.phases { cluster-sharding-shutdown-region.timeout = 1h, cluster-exiting.timeout = 1h }
            """;
        bank.StartNode(1, Timeouts, bank.RaftArguments(1, bank.Nodes));
        await bank.OpenAsync(1);
        await bank.TerminateAsync(1);
        bank.AssertUndisturbed(1);

        bank.StartNode(1, Timeouts, bank.RaftArguments(1, bank.Nodes));
        await bank.UntilServedByAsync(1);
        await bank.AuditAsync();
    }

    [Fact]
    public async Task The_demonstration_must_find_nothing_wrong_and_stop_its_three_nodes()
    {
        ProcessResult run = await TestProgram.Dotnet(BankProcesses.Program, "--seconds", "0.5").RunAsync();

        output.WriteLine(run.Text);
        run.MustBe(0, "; 0 accounts differ").MustBe(0, "all nodes have stopped");
    }
}
