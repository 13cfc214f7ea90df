using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Oracles;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The faults of machines and links. Each task ends with its fault.</summary>
internal sealed class MachineFaults(Cluster cluster, Clients clients)
{
    private static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(0.8);
    private static readonly TimeSpan SlowHop = TimeSpan.FromSeconds(0.15);

    // How many faults of each kind a machine has. The kind ends with the last of them.
    private readonly Dictionary<(Machine, Disturbance), int> _lasting = [];
    private int _outages;

    // Only one node's stores are ever damaged, so that there is another to copy from.
    private ServiceNode? _withDamage;

    // The first node whose date was ahead.
    private ServiceNode? _withFastClock;

    public Doubts Doubts { get; } = new(cluster, clients);

    public int Count { get; private set; }

    public Task InjectSoonAsync(IEnumerable<Disturbance> faults) => Task.WhenAll(faults.Select(async fault =>
    {
        // Most procedures take a fraction of a second, and some a minute.
        await EventLoop.DelayAsync(0.005 * Math.Pow(2, cluster.Random.Next(11)));
        await InjectAsync(fault, 0.5 + (cluster.Random.NextDouble() * 7));
    }));

    /// <summary>Strikes a running node, whatever else is wrong with the cluster.</summary>
    public async Task InjectAsync(Disturbance fault, double seconds)
    {
        // One of them may have stopped before this method continues.
        ServiceNode[] nodes = Array.FindAll(await AimAsync(), node => node.IsRunning);
        if (nodes.Length == 0)
        {
            return;
        }

        if (fault == Disturbance.Outage)
        {
            // More of them would add up to more than the patience of the checks.
            fault = cluster.OneOf(Disturbance.Crash, Disturbance.Partition, Disturbance.Cut, Disturbance.Freeze);
            seconds += ++_outages <= 2 ? cluster.Random.Next(10, 24) : 0;
        }

        Count++;
        cluster.Past.OnFault(2 * seconds);
        await (fault switch
        {
            Disturbance.Crash when cluster.Random.Next(2) == 0 => InNextWriteAsync(nodes[0], () => KillAsync(nodes[0], seconds)),
            Disturbance.Crash => nodes[0].RestartAsync(kill: true, seconds),
            Disturbance.Stop => nodes[0].RestartAsync(kill: false, seconds),
            Disturbance.Doubt => Doubts.InjectAsync(nodes[0]),
            Disturbance.LateFrames when cluster.Random.Next(3) == 0 => Cluster.TryAsync(Doubts.DelayCommandsAsync),
            Disturbance.CrashTwice => CrashTwiceAsync(nodes[0], seconds),
            Disturbance.PowerLoss => LosePowerAsync(cluster.Random.Next(2) == 0 ? nodes : nodes[..1], seconds),
            Disturbance.FolderFault => cluster.Folder!.FailAsync(cluster.Random.Next(2) == 0 ? nodes : nodes[..1], 3 * seconds),
            Disturbance.Cut => Task.WhenAll(
                nodes[0].CutOffFromAsync(nodes[^1], seconds),
                cluster.Random.Next(2) == 0 ? nodes[^1].CutOffFromAsync(nodes[0], seconds) : Task.CompletedTask),
            Disturbance.SlowDisk or Disturbance.SlowLink => ImpairAsync(fault, nodes[..1], 2 * seconds),
            _ => ImpairAsync(fault, nodes[..1], seconds),
        });
    }

    public Task ImpairAsync(Disturbance fault, ServiceNode[] nodes, double seconds) => Task.WhenAll(nodes.Select(async node =>
    {
        (Machine machine, Stalls stalls) = (node.Machine!, node.Get<Stalls>());

        // A write that begins a segment takes several syncs, and after 3 s a disk counts as hung. With all disks slow, it must not.
        TimeSpan sync = nodes.Length > 1 && machine.Disk.Drive is not null ? SlowSync / 4 : SlowSync;
        Action<bool> set = fault switch
        {
            Disturbance.Partition => isOn => machine.IsPartitioned = isOn || node.IsIsolated,
            Disturbance.Freeze => isOn => machine.IsFrozen = isOn,
            Disturbance.HungDisk => isOn => machine.DiskDelay = isOn ? TimeSpan.MaxValue : default,
            Disturbance.SlowDisk => isOn => machine.DiskDelay = isOn ? sync : default,
            Disturbance.SlowLink => isOn => machine.LinkDelay = isOn ? SlowHop : default,
            Disturbance.LateFrames => isOn => machine.FrameDeliveries = isOn ? DrawDeliveries : null,
            Disturbance.ClockJump => isOn => machine.ClockOffset = TimeSpan.FromSeconds(isOn ? cluster.Random.Next(-90, 90) : 0),
            Disturbance.Reset => _ => cluster.Network.Reset(machine),
            Disturbance.SaveError => isOn => stalls.OnSave = isOn ? () => throw new InvalidOperationException("No save.") : null,
            Disturbance.StoreError when MayDamage(node) => isOn => stalls.StoreDamages += isOn ? 1 : 0,
            Disturbance.StoreError => isOn => stalls.AreStoresFull = isOn,
            Disturbance.DiskError => isOn => machine.IsDiskBroken = isOn,

            // The drive of a dead process is its successor's, and a log that takes no write at all does not open.
            Disturbance.NoSpace when machine is { Disk.Drive: { } drive, IsKilled: false } =>
                isOn => (drive.FreeBytes, drive.RefusesWrites) = isOn
                    ? cluster.OneOf((0, false), (0, true), (100 << 20, false), (Drive.UsualFreeBytes, true))
                    : (Drive.UsualFreeBytes, false),
            Disturbance.NoSpace => isOn => node.FreeBytes = isOn ? cluster.OneOf(0, 100 << 20) : ServiceNode.DiskSize,
            _ => throw new ArgumentOutOfRangeException(nameof(fault)),
        };
        cluster.Resource.HasSeenWrongClock |= fault == Disturbance.ClockJump;
        cluster.Incidents.HasLostContact |= fault is Disturbance.Partition or Disturbance.Freeze or Disturbance.LateFrames;
        cluster.Incidents.HasFailedStores |= fault == Disturbance.StoreError
            || (fault == Disturbance.NoSpace && machine.Disk.Drive is not null);
        node.HasHadDiskError |= fault == Disturbance.DiskError
            || (fault is Disturbance.HungDisk or Disturbance.SlowDisk && cluster.HasShortDiskTimeout);
        _lasting[(machine, fault)] = _lasting.GetValueOrDefault((machine, fault)) + 1;
        set(true);
        cluster.Past.OnFault(seconds);
        cluster.Past.OnClockError(machine.ClockOffset);
        if (machine.ClockOffset > TimeSpan.Zero)
        {
            // The leader remembers a member's date for a while, and a stream may have few voters for a while.
            cluster.Bookings.MayBeAhead |= (_withFastClock ??= node) != node || cluster.Nodes.Count < 3 || cluster.History > 0;
        }

        string size = fault == Disturbance.ClockJump ? $" by {machine.ClockOffset.TotalSeconds} s" : "";
        cluster.Trace.Note($"  {fault} of {node}{size} for {seconds:0.0} s");

        // A violation ends the life by itself.
        _ = fault == Disturbance.Partition ? new CutOffNode(node).WatchAsync(seconds) : null;
        await EventLoop.DelayAsync(seconds);
        if (--_lasting[(machine, fault)] == 0)
        {
            set(false);
        }
    }));

    /// <summary>Strikes while the node's next write is not yet durable, if there is one soon.</summary>
    private static async Task InNextWriteAsync(ServiceNode node, Func<Task> strike)
    {
        Task? struck = null;
        node.Machine!.OnWrite += Strike;
        await EventLoop.DelayAsync(0.5);
        Strike();
        await struck!;

        void Strike() => struck ??= strike();
    }

    private static Task KillAsync(ServiceNode node, double seconds)
    {
        if (node.IsRunning)
        {
            node.Machine!.Kill();
        }

        return node.RestartAsync(kill: true, seconds);
    }

    /// <summary>The running nodes, the victim first. That is often one which has just changed its state, or leads some stream.</summary>
    private async Task<ServiceNode[]> AimAsync()
    {
        Machine? changing = cluster.Random.Next(2) == 0 ? await cluster.Windows.NextChangeAsync(1.5) : null;
        await (changing is not null && cluster.Random.Next(2) == 0 ? EventLoop.DelayAsync(cluster.UpTo(0.01)) : Task.CompletedTask);
        ServiceNode[] nodes = cluster.Shuffled(cluster.Running);
        ServiceNode[] leaders =
        [
            .. from node in nodes
               from link in node.Streams.Links
               where link.Status.Leader?.Leader == link.Self
               select node,
        ];
        ServiceNode? victim = cluster.Random.Next(4) switch
        {
            > 0 when changing is not null => Array.Find(nodes, node => node.Machine == changing),
            < 2 when leaders is [_, ..] => cluster.OneOf(leaders),
            _ => null,
        };
        return [.. nodes.OrderBy(node => node != victim)];
    }

    private TimeSpan[] DrawDeliveries()
    {
        TimeSpan late = TimeSpan.FromSeconds(cluster.OneOf(0.01, 1, 3) * cluster.Random.NextDouble());
        return cluster.Random.Next(20) switch
        {
            0 => [],
            1 => [TimeSpan.Zero, late],
            2 or 3 or 4 => [late],
            _ => [TimeSpan.Zero],
        };
    }

    private bool MayDamage(ServiceNode node) => cluster.Nodes.Count >= 3 && (_withDamage ??= node) == node;

    private async Task CrashTwiceAsync(ServiceNode node, double seconds)
    {
        Task second = Task.CompletedTask;
        await node.RestartAsync(kill: true, seconds, whileDown: () => second = StrikeAsync());
        await second;

        async Task StrikeAsync()
        {
            await EventLoop.DelayAsync(0.001 + cluster.UpTo(0.3));
            await CutPowerAsync(node, 0.2);
        }
    }

    private Task CutPowerAsync(ServiceNode node, double seconds)
    {
        cluster.Trace.Note($"  {node} loses power");
        node.Machine!.Kill(losesPower: true);
        SqliteSyncs.LoseUnsynced(node.Disk.States, () => cluster.Random.Next(4) > 0);
        return node.RestartAsync(kill: true, seconds);
    }

    private Task LosePowerAsync(ServiceNode[] nodes, double seconds) => InNextWriteAsync(
        nodes[0],
        () => Task.WhenAll(nodes.Where(node => node.IsRunning).Select(node => CutPowerAsync(node, seconds * cluster.Random.NextDouble()))));
}
