using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The faults of machines and links. Each task ends with its fault.</summary>
internal sealed class MachineFaults(Cluster cluster)
{
    private static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(0.8);
    private static readonly TimeSpan SlowHop = TimeSpan.FromSeconds(0.15);

    public int Count { get; private set; }

    public Task InjectSoonAsync(IEnumerable<Disturbance> faults) => Task.WhenAll(faults.Select(async fault =>
    {
        // Most procedures take a fraction of a second, and some a minute.
        await EventLoop.DelayAsync(0.02 * Math.Pow(2, cluster.Random.Next(9)));
        await InjectAsync(fault, 0.5 + (cluster.Random.NextDouble() * 7));
    }));

    /// <summary>Strikes any running node, whatever else is wrong with the cluster.</summary>
    public async Task InjectAsync(Disturbance fault, double seconds)
    {
        ServiceNode[] nodes = [.. cluster.Nodes.Where(node => node.IsRunning)];
        cluster.Random.Shuffle(nodes);
        if (nodes.Length == 0)
        {
            return;
        }

        Count++;
        await (fault switch
        {
            Disturbance.Crash => nodes[0].RestartAsync(kill: true, seconds),
            Disturbance.PowerLoss => LosePowerAsync(cluster.Random.Next(2) == 0 ? nodes : nodes[..1], seconds),
            Disturbance.Cut => Task.WhenAll(
                CutAsync(nodes[0], nodes[^1], seconds),
                cluster.Random.Next(2) == 0 ? CutAsync(nodes[^1], nodes[0], seconds) : Task.CompletedTask),
            Disturbance.SlowDisk or Disturbance.SlowLink => ImpairAsync(fault, nodes[..1], 2 * seconds),
            _ => ImpairAsync(fault, nodes[..1], seconds),
        });
    }

    public Task ImpairAsync(Disturbance fault, ServiceNode[] nodes, double seconds) => Task.WhenAll(nodes.Select(async node =>
    {
        Machine machine = node.Machine!;

        // A write that begins a segment takes several syncs, and after 3 s a disk counts as hung. With all disks slow, it must not.
        TimeSpan sync = nodes.Length > 1 && machine.Disk.Drive is not null ? SlowSync / 2 : SlowSync;
        Action<bool> set = fault switch
        {
            Disturbance.Partition => isOn => machine.IsPartitioned = isOn || node.IsIsolated,
            Disturbance.Freeze => isOn => machine.IsFrozen = isOn,
            Disturbance.HungDisk => isOn => machine.DiskDelay = isOn ? TimeSpan.MaxValue : default,
            Disturbance.SlowDisk => isOn => machine.DiskDelay = isOn ? sync : default,
            Disturbance.SlowLink => isOn => machine.LinkDelay = isOn ? SlowHop : default,
            Disturbance.ClockJump => isOn => machine.ClockOffset = TimeSpan.FromSeconds(isOn ? cluster.Random.Next(-90, 90) : 0),
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
        cluster.Resource.HasSeenWrongClock |= fault == Disturbance.ClockJump;
        set(true);
        string size = fault == Disturbance.ClockJump ? $" by {machine.ClockOffset.TotalSeconds} s" : "";
        cluster.Trace.Note($"  {fault} of {node}{size} for {seconds:0.0} s");
        await EventLoop.DelayAsync(seconds);
        set(false);
    }));

    private async Task CutAsync(ServiceNode from, ServiceNode to, double seconds)
    {
        (Machine sender, Machine receiver) = (from.Machine!, to.Machine!);
        cluster.Trace.Note($"  {from} does not reach {to} for {seconds:0.0} s");
        sender.CutOffFrom.Add(receiver);
        await EventLoop.DelayAsync(seconds);
        sender.CutOffFrom.Remove(receiver);
    }

    // Strikes during the first node's next write, if there is one soon.
    private async Task LosePowerAsync(ServiceNode[] nodes, double seconds)
    {
        Task? restarts = null;
        nodes[0].Machine!.OnWrite = Strike;
        await EventLoop.DelayAsync(0.5);
        Strike();
        await restarts!;

        void Strike() => restarts ??= Task.WhenAll(nodes.Where(node => node.IsRunning).Select(node =>
        {
            cluster.Trace.Note($"  {node} loses power");
            node.Machine!.Kill(losesPower: true);
            return node.RestartAsync(kill: true, seconds * cluster.Random.NextDouble());
        }));
    }
}
