using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Wallets;

/// <summary>Overlapping faults of three voters and another node. A seed repeats the faults, but not the timing of the processes.</summary>
[Trait("Tier", "Extended")]
public sealed class WalletChaosSpec(ITestOutputHelper output)
{
    private static readonly int[] All = [1, 2, 3, 4];

    private enum Fault
    {
        Kill,
        Restart,
        Terminate,
        Pause,
    }

    [Fact]
    public async Task Every_node_must_serve_every_deposit_after_drawn_faults_without_an_operator()
    {
        using WalletNodes nodes = new(output);
        await nodes.StartAsync(All);
        await nodes.DepositAsync(1);
        foreach (int seed in TestSeed.Range(1, 5))
        {
            await DisturbAsync(nodes, seed);
            await nodes.SuperviseAsync(All);
            nodes.Note("healed");

            // A second cluster could not serve the same wallets.
            foreach (int node in All)
            {
                await nodes.DepositAsync(node);
            }
        }
    }

    private static async Task DisturbAsync(WalletNodes nodes, int seed)
    {
        Random random = new(seed);
        for (int step = 0; step < 5; step++)
        {
            (int node, Fault fault) = (All[random.Next(All.Length)], (Fault)random.Next(Enum.GetValues<Fault>().Length));
            nodes.Note($"seed {seed}: {fault} {node}");
            if (fault is Fault.Kill or Fault.Restart)
            {
                await nodes.KillAsync(node);
            }
            else
            {
                nodes[node].Signal(fault == Fault.Pause ? "STOP" : "TERM");
            }

            if (fault == Fault.Restart)
            {
                nodes.Start(node);
            }

            await Task.Delay(random.Next(random.Next(2) == 0 ? 500 : 8000));
        }

        Array.ForEach(All, node => nodes[node].Signal("CONT"));
    }
}
