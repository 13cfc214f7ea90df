using RaftActors.Coordination;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Faults, bad commands, the tool and rivals for a lock, all at once. Nothing waits for anything else, and any call may fail. Afterwards
/// the service must return by itself.
/// </summary>
internal sealed class Storm(Cluster cluster, Tool tool, MachineFaults faults, BadCommands bad, Repairs repairs)
{
    private readonly List<(Machine Machine, RaftLock Lock)> _holders = [];

    public async Task RunAsync(Step step)
    {
        bool hasBadCommands = step.Disturbance.HasFlag(Disturbance.BadCommands);
        List<Func<Task>> events = [OperateAsync, ContendAsync];
        events.AddRange(step.Faults.Select(fault => (Func<Task>)(() => faults.InjectAsync(fault, UpTo(5)))));
        if (hasBadCommands)
        {
            events.AddRange(Enumerable.Repeat(() => bad.TryAsync(AnyStream(), isTimer: cluster.Random.Next(4) == 0), 2));
        }

        List<Task> open = [];
        foreach (Func<Task> begin in cluster.Random.GetItems([.. events], 10 + (step.Pick / 5)))
        {
            open.Add(TryAsync(begin));
            await EventLoop.DelayAsync(UpTo(1.5));
        }

        await Task.WhenAll(open);

        // The one case for which the guarantees ask for the operator: a leader has died before a failed command was decided.
        if (hasBadCommands && (step.Disturbance & (Disturbance.Crash | Disturbance.PowerLoss)) != 0)
        {
            await repairs.SkipUndecidedAsync();
        }
    }

    private static async Task TryAsync(Func<Task> begin)
    {
        try
        {
            await begin();
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            // Only a false answer is a violation.
        }
    }

    // Often only milliseconds.
    private double UpTo(double seconds) => seconds * Math.Pow(cluster.Random.NextDouble(), 3);

    private string AnyStream() => cluster.VictimOf(cluster.Random.Next());

    private Task OperateAsync()
    {
        string verb = cluster.Random.GetItems(
            ["snapshot", $"transfer --to {cluster.AnyNode().Id}", $"backup --out {cluster.NewFile("backup")}"], 1)[0];
        return tool.RunAsync($"{verb} --node {cluster.AnyNode().Address} --stream {IAppClient.FullNameOf(AnyStream())}".Split(' '));
    }

    private async Task ContendAsync()
    {
        ServiceNode node = cluster.AnyNode();
        Machine machine = node.Machine!;
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(5));
        await using RaftLock held = await node.CallAsync(_ => node.Get<RaftLocks>().AcquireAsync("contended", limit.Token));
        if (held.IsHeld && !machine.IsKilled)
        {
            ViolationException.ThrowUnless(
                !_holders.Exists(other => !other.Machine.IsKilled && other.Lock.IsHeld), "a lock has two holders", () => $"one is {node}");
            cluster.Resource.Lock(held.FencingToken);
            _holders.Add((machine, held));
            await EventLoop.DelayAsync(UpTo(5));
        }
    }
}
