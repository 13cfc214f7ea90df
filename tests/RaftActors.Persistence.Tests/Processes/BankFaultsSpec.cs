using Bank;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>examples/Bank on three processes that are also the voters.</summary>
/// <remarks>Alone, because this process relays their traffic: while other tests stall it, all nodes are cut off.</remarks>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class BankFaultsSpec(ITestOutputHelper output)
{
    [Fact]
    public Task Every_acknowledged_deposit_must_exist_once_after_the_leader_is_killed_and_stopped() => RunAsync(alsoSilences: false);

    [Fact]
    public Task The_same_must_hold_when_it_is_also_paused_and_isolated() => RunAsync(alsoSilences: true);

    private async Task RunAsync(bool alsoSilences)
    {
        using BankProcesses bank = new(nodes: 3, output);
        await using PeerLinks links = new(bank.Nodes.ToDictionary(node => node, node => (bank.PortOf(node), bank.PortOf(node, "own"))));
        links.Open();
        Array.ForEach(bank.Nodes, Start);
        await bank.OpenAsync(bank.Nodes);

        await LoseLeaderAsync(leader => _ = bank.KillAsync(leader), _ => { });

        if (alsoSilences)
        {
            // When it continues, its accounts still have deposits in their mailboxes, and successors elsewhere.
            await LoseLeaderAsync(leader => bank[leader].Signal("STOP"), leader => bank[leader].Signal("CONT"));
            await LoseLeaderAsync(Isolate, _ => links.HealAll());
        }

        int leaving = await LeaderAsync();
        await bank.TerminateAsync(leaving);
        await bank.UntilServedByAsync(Others(leaving));
        bank.AssertUndisturbed(bank.Nodes);
        await bank.UntilLoggedAsync("has deleted its events");
        await bank.AuditAsync();

        void Start(int node) => bank.StartNode(
            node,
            $"akka.remote.dot-netty.tcp {{ port = {bank.PortOf(node, "own")}, public-port = {bank.PortOf(node)} }}",
            bank.RaftArguments(node, bank.Nodes));

        int[] Others(int node) => [.. bank.Nodes.Where(other => other != node)];

        void Isolate(int node)
        {
            foreach (int other in Others(node))
            {
                links.Cut(node, other);
                links.Cut(other, node);
            }
        }

        async Task<int> LeaderAsync()
        {
            NodeReport[] reports = await bank.UntilAsync(bank.Nodes, all => all.Count(node => node.LeadsJournal) == 1, "one node leads");
            return Array.FindIndex(reports, report => report.LeadsJournal) + 1;
        }

        async Task LoseLeaderAsync(Action<int> begin, Action<int> end)
        {
            int leader = await LeaderAsync();
            begin(leader);
            await bank.UntilMembersAsync(Others(leader));
            await bank.UntilServedByAsync(Others(leader));
            end(leader);
            if (bank[leader].Output.Contains("has recovered", StringComparison.Ordinal))
            {
                await Poll.UntilAsync(() => bank[leader].HasExited || bank[leader].Output.Contains("lease lost", StringComparison.Ordinal));
            }

            await bank.UntilServedByAsync(Others(leader));
            bank.AssertUndisturbed(Others(leader));

            // Akka.Cluster has removed it, so it can only return as a new process.
            await bank.KillAsync(leader);
            Start(leader);
            await bank.UntilMembersAsync(bank.Nodes);
        }
    }
}
