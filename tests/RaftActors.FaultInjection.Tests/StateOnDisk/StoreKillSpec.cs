using System.Collections.Concurrent;
using System.Globalization;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.StateOnDisk;

/// <summary>Three processes with a state in SQLite, under load.</summary>
[Trait("Tier", "Extended")]
public sealed class StoreKillSpec(ITestOutputHelper output)
{
    private static readonly int[] All = [1, 2, 3];

    private readonly ConcurrentDictionary<string, int> _places = new();
    private readonly ConcurrentDictionary<int, string> _tables = new();

    [Fact]
    public async Task Nothing_must_be_lost_or_repeated_when_nodes_are_killed_also_during_a_transfer()
    {
        Random random = new(TestSeed.Fresh());
        using ProcessGroup nodes = new(output) { Intercept = Take };
        Array.ForEach(All, Start);
        await ProgressAsync(random.Next(50, 200));

        // It is killed while it receives the state, and the next time the sender is.
        int behind = random.Next(1, 4);
        await Poll.UntilAsync(() => InterruptTransferAsync(killsSender: false));
        await Poll.UntilAsync(() => InterruptTransferAsync(killsSender: true));
        await ProgressAsync(random.Next(1, 200));
        await nodes.KillAsync(All);
        Array.ForEach(All, Start);
        await ProgressAsync(50);

        await Task.WhenAll(All.Select(node => nodes[node].TypeAsync("\n")));
        await Task.WhenAll(All.Select(node => nodes.LoggedAsync(node, StoreNode.Idle)));
        await Task.WhenAll(All.Select(node => nodes[node].TypeAsync("\n")));
        await Poll.UntilAsync(() => _tables.Count == All.Length);
        output.WriteLine($"{_places.Count} writes were acknowledged");

        // A write of a killed node may still be committed between two reads.
        string[][] tables = [.. _tables.Values.Select(table => table.Split(' '))];
        string[] longest = tables.MaxBy(table => table.Length)!;
        Assert.Equal(longest.Distinct(), longest);
        Assert.All(tables, table => Assert.Equal(longest[..table.Length], table));
        Assert.All(tables, table => Assert.All(_places, write => Assert.Equal(write.Key, table[write.Value - 1])));
        Assert.DoesNotContain(nodes.Lines, line => Says("diverged")(line) || Says("is damaged")(line) || Says("another history")(line));

        void Start(int node) => nodes.Start(
            node, TestProgram.Dotnet(typeof(StoreNode).Assembly.Location, [$"{node}", nodes.DataOf(node), .. All.Select(nodes.AddressOf)]));

        // Starts the member once the others have compacted what it lacks. A transfer takes half a second, so a pause of this process can
        // make the kill come too late: the result is then false.
        async Task<bool> InterruptTransferAsync(bool killsSender)
        {
            await nodes.KillAsync(behind);
            await ProgressAsync(100);
            int[] others = [.. All.Except([behind])];
            int[] snapshots = [.. All.Select(node => Count(node, "snapshot of entry"))];
            await Poll.UntilAsync(() => others.All(node => Count(node, "snapshot of entry") >= snapshots[node - 1] + 2));
            string sending = $"node {behind} needs entries that have been compacted";
            int[] transfers = [.. All.Select(node => Count(node, sending))];
            int installed = Count(behind, "is installed");
            Start(behind);
            int sender = await Poll.UntilAsync(
                () => Task.FromResult(others.FirstOrDefault(node => Count(node, sending) > transfers[node - 1])), node => node > 0);
            await Task.Delay(random.Next(400));
            await nodes.KillAsync(killsSender ? sender : behind);
            bool isInterrupted = Count(behind, "is installed") == installed;
            if (killsSender)
            {
                Start(sender);
            }

            return isInterrupted;
        }

        int Count(int node, string text) => nodes.LinesOf(node).Count(Says(text));
    }

    private static Func<string, bool> Says(string text) => line => line.Contains(text, StringComparison.Ordinal);

    private Task ProgressAsync(int writes)
    {
        int wanted = _places.Count + writes;
        return Poll.UntilAsync(() => _places.Count >= wanted);
    }

    private bool Take(int node, string line)
    {
        if (line.StartsWith(StoreNode.Table, StringComparison.Ordinal))
        {
            return _tables.TryAdd(node, line[StoreNode.Table.Length..]);
        }

        return line.StartsWith(StoreNode.Acknowledged, StringComparison.Ordinal) && line.Split(' ') is [_, var name, var place]
            && _places.TryAdd(name, int.Parse(place, CultureInfo.InvariantCulture));
    }
}
