using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Crashes;

/// <summary>Real processes die in a command, while another stream is in a slow one.</summary>
public sealed class DeadlyProcessSpec(ITestOutputHelper output)
{
    private const string Held = "died repeatedly while applying entry ";

    [Fact]
    public Task Stack_overflow_must_hold_only_its_stream_after_three_deaths_until_it_is_skipped() => RunAsync("overflow", 1, 2, 3);

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("Exit")]
    [InlineData("FailFast")]
    [InlineData("Kill")]
    public Task Any_other_death_must_do_the_same(string death) => RunAsync(death, 1);

    private async Task RunAsync(string death, params int[] all)
    {
        using WebProcesses nodes = new(output);
        Array.ForEach(all, Start);
        await Task.WhenAll(all.Select(node => nodes.GetAsync(node, "/health/ready")));
        Assert.True((await nodes.TrySendAsync(1, HttpMethod.Post, "/a/1"))!.IsSuccess);
        _ = nodes.TrySendAsync(1, HttpMethod.Post, "/b/50");
        await nodes.LoggedAsync(1, DeadlyApplication.Slow);
        _ = nodes.TrySendAsync(1, HttpMethod.Post, "/a/66");

        while (!all.All(IsHolding))
        {
            await Poll.UntilAsync(() => all.All(IsHolding) || all.Any(node => nodes[node].HasExited));
            Array.ForEach(Array.FindAll(all, node => nodes[node].HasExited), Start);
        }

        string entry = Regex.Match(await nodes.LoggedAsync(1, Held), $@"{Held}(\d+)").Groups[1].Value;
        foreach (int node in all)
        {
            Assert.Equal(50, await nodes.TotalAsync(node, "/b"));
            await nodes.GetAsync(node, "/health/live");
        }

        Assert.Contains(Held + entry, (await Tool.RunAsync("status", "--nodes", nodes.AddressOf(1))).Text);
        await Tool.RetryAsync("skip", "--node", nodes.AddressOf(1), "--stream", "a", "--index", entry, "--confirm", $"skip entry {entry}");
        Assert.All(await Task.WhenAll(all.Select(node => nodes.TotalAsync(node, "/a"))), total => Assert.Equal(1, total));

        bool IsHolding(int node) => nodes.LinesOf(node).Any(line => line.Contains(Held, StringComparison.Ordinal));

        void Start(int node)
        {
            Assert.InRange(nodes.RunsOf(node).Count(), 0, 3);
            string[] arguments = [nameof(DeadlyApplication), $"--Death={death}", .. nodes.RaftArguments(node, all)];
            nodes.Start(node, nodes.Application(node, typeof(DeadlyApplication).Assembly.Location, arguments));
        }
    }
}
