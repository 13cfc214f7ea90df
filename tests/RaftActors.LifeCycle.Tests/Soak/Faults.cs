using System.Collections.Concurrent;
using System.Diagnostics;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using static RaftActors.LifeCycle.Tests.Soak.SoakNodes;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Injects one fault after the other, each kind once in a round. After each, the members must recover and agree.</summary>
internal sealed class Faults(SoakNodes nodes, Stopwatch clock, Random random, TimeSpan interval)
{
    private static readonly int[] Victims = [.. All.Remove(Steady)];

    public ConcurrentQueue<(TimeSpan Time, Fault Fault)> Injected { get; } = new();

    public async Task RunAsync(TimeSpan duration)
    {
        Fault[] round = Enum.GetValues<Fault>();
        for (TimeSpan next = interval; next < duration; next = new[] { next + interval, clock.Elapsed }.Max())
        {
            if (Injected.Count % round.Length == 0)
            {
                random.Shuffle(round);
            }

            await Task.Delay(new[] { next - clock.Elapsed, TimeSpan.Zero }.Max());
            await InjectAsync(round[Injected.Count % round.Length]);
            await UntilMembersAgreeAsync();
            Note("all members are healthy, and have compared their states");
        }
    }

    private async Task InjectAsync(Fault fault)
    {
        Array.ForEach(Victims, nodes.EnsureRunning);
        int[] victims = fault switch
        {
            Fault.KillTwo => Victims,
            Fault.LoseStores or Fault.Wipe => [Wiped],
            _ => [Victims[random.Next(Victims.Length)]],
        };
        TimeSpan outage = TimeSpan.FromSeconds(random.Next(3, (int)Math.Clamp(interval.TotalSeconds / 4, 4, 30)));
        Injected.Enqueue((clock.Elapsed, fault));
        Note($"{fault}: node {string.Join(" and ", victims)}, for {outage.TotalSeconds} s");

        int victim = victims[0];
        Task stopping = fault switch
        {
            Fault.Freeze => Task.Run(() => nodes[victim].Signal("STOP")),
            Fault.Restart => StopAsync(victim),
            _ => nodes.KillAsync(victims),
        };

        // A load balancer needs a moment to notice.
        await Task.Delay(TimeSpan.FromSeconds(1));
        nodes.Serving = All.RemoveRange(victims);
        await Task.WhenAll(stopping, Task.Delay(outage));
        switch (fault)
        {
            case Fault.Freeze:
                nodes[victim].Signal("CONT");
                break;
            case Fault.LoseStores:
                Directory.Delete(Path.Combine(nodes.DataOf(victim), "state"), recursive: true);
                nodes.Start(victim);
                break;
            case Fault.Wipe:
                await MembersAsync("remove", "--id", $"{victim}");
                TemporaryFolder.Delete(nodes.DataOf(victim));
                nodes.Start(victim, "--Raft:Join=true");
                await nodes.CallAsync(HttpMethod.Get, "/health/live", victim);
                await MembersAsync("add", "--id", $"{victim}", "--address", nodes.AddressOf(victim));
                break;
            default:
                Array.ForEach(victims, node => nodes.Start(node));
                break;
        }

        await Task.WhenAll(victims.Select(nodes.UntilReadyAsync));
        nodes.Serving = All;
    }

    private async Task StopAsync(int node) => (await nodes[node].TerminateAsync()).MustBe(0);

    private Task<ProcessResult> MembersAsync(params string[] words) =>
        Tool.RetryAsync(["members", .. words, "--all-streams", "--node", nodes.AddressOf(Steady)]);

    private async Task UntilMembersAgreeAsync()
    {
        // Guests come and go, and the catalog has too few writes to be compared soon.
        Status[] written = [.. (await nodes.MembersAsync(Steady)).Where(member => !member.Name.StartsWith("books", StringComparison.Ordinal)
            || member.Name.StartsWith("books/tenant", StringComparison.Ordinal))];
        foreach (int node in All)
        {
            await UntilAsync(
                () => nodes.MembersAsync(node),
                members => members.All(member => member.Health == nameof(StreamHealth.Healthy))
                    && written.All(then => members.Any(now => now.Name == then.Name && now.Verified >= then.Applied)),
                $"node {node} is healthy, and has compared its state after {string.Join(", ", written.Select(m => (m.Name, m.Applied)))}");
        }
    }

    private void Note(string text) => Console.WriteLine($"{clock.Elapsed:hh\\:mm\\:ss}  {text}");
}
