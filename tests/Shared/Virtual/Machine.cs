using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>
/// What one process, a node or the tool, has of the world: a disk and a network interface. Akka creates transports and plugins from class
/// names, so they find their machine through the configuration.
/// </summary>
internal sealed class Machine
{
    private const string Key = "virtual.machine";

    private static readonly Dictionary<int, Machine> All = new();
    private static int _count;

    private static readonly string[] Dispatchers =
    [
        "akka.actor.default-dispatcher", "akka.actor.internal-dispatcher", "akka.actor.default-blocking-io-dispatcher",
        "akka.actor.default-fork-join-dispatcher", "akka.remote.default-remote-dispatcher", "akka.remote.backoff-remote-dispatcher",
        "akka.persistence.dispatchers.default-plugin-dispatcher", "akka.persistence.dispatchers.default-replay-dispatcher",
        "akka.persistence.dispatchers.default-stream-dispatcher", "raft-actors.dispatchers.consensus", "raft-actors.dispatchers.user-code",
    ];

    private readonly int _number = ++_count;
    private readonly List<IRunnable> _held = [];
    private readonly Drive? _drive;
    private bool _isKilled;

    public Machine(MemoryNetwork network, MemoryDisk disk)
    {
        (Network, Disk, States, _drive) = (network, disk, disk.States, disk.Drive);
        _drive?.WhileSyncing = AwaitDisk;
        All[_number] = this;
    }

    public MemoryNetwork Network { get; }

    public MemoryDisk Disk { get; }

    public string? States { get; }

    /// <summary>The process may still run, but nothing that it does reaches its disk or the network.</summary>
    public bool IsKilled => _isKilled;

    /// <summary>Its packets are delayed, in both directions.</summary>
    public bool IsPartitioned { get; set; }

    /// <summary>Its packets to these machines are delayed, and theirs arrive. A machine is listed once for each cut.</summary>
    public List<Machine> CutOffFrom { get; } = [];

    /// <summary>The error of the date in its actor system. The monotonic clock has none.</summary>
    public TimeSpan ClockOffset { get; set; }

    /// <summary>Called while a write to its disk is not yet durable.</summary>
    public Action? OnWrite { get; set; }

    /// <summary>Gets each message to an actor, and all other work of a dispatcher. Returns how long that is held back.</summary>
    public Func<object, TimeSpan>? OnMessage { get; set; }

    /// <summary>While it is set, it gives the delay of each delivery of a peer's frame. So a frame may be lost, repeated or overtaken.</summary>
    public Func<TimeSpan[]>? FrameDeliveries { get; set; }

    /// <summary>Called when it is killed, which may happen more than once.</summary>
    public Action? OnKill { get; set; }

    /// <summary>What each of its packets takes longer, in both directions.</summary>
    public TimeSpan LinkDelay { get; set; }

    /// <summary>What each request to its disk takes longer. A change also applies to the requests that wait.</summary>
    public TimeSpan DiskDelay { get; set; }

    /// <summary>Syncs fail, and so do the reads and writes of a <see cref="DiskPlugin"/>.</summary>
    public bool IsDiskBroken { get; set; }

    /// <summary>As after SIGSTOP: its actors do not run and its connections are silent, but stay open; new ones are accepted.</summary>
    public bool IsFrozen
    {
        get;
        set
        {
            (field, WasFrozen) = (value, WasFrozen || value);
            _held.ForEach(EventLoop.Current.Post);
            _held.Clear();
        }
    }

    public bool WasFrozen { get; private set; }

    /// <summary>The rate of each of its connections, in each direction.</summary>
    public int BytesPerSecond { get; set; } = int.MaxValue;

    public string Hocon => $$"""
        {{Key}} = {{_number}}
        akka.scheduler.implementation = "{{NameOf<LoopScheduler>()}}"
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.stdout-loglevel = OFF
        akka.log-dead-letters = off
        akka.remote.dot-netty.tcp.transport-class = "{{NameOf<MemoryTransport>()}}"
        akka.remote.dot-netty.tcp.ssl.allow-plaintext = on
        {{(_drive is null ? "raft-actors.journal { plugin = virtual.journal, snapshot-plugin = virtual.snapshots }" : "")}}
        raft-actors.state-directory = {{JsonSerializer.Serialize(States)}}
        virtual.journal { class = "{{NameOf<DiskPlugin>()}}", plugin-dispatcher = akka.actor.default-dispatcher }
        virtual.snapshots { class = "{{NameOf<DiskPlugin>()}}", plugin-dispatcher = akka.actor.default-dispatcher }
        {{string.Join('\n', Dispatchers.Select(d => $"{d}.type = \"{NameOf<LoopDispatcher>()}\""))}}
        """;

    public static Machine Of(ActorSystem system) => Of(system.Settings.Config);

    public static Machine Of(Config config) => All[config.GetInt(Key)];

    /// <summary>Gives an actor its turn on the event loop, as soon as the machine is not frozen.</summary>
    public void Run(IRunnable turn)
    {
        if (IsFrozen)
        {
            _held.Add(turn);
        }
        else
        {
            EventLoop.Current.Post(turn);
        }
    }

    public bool Reaches(Machine other) => !IsPartitioned && !other.IsPartitioned && !CutOffFrom.Contains(other);

    public void Kill() => Kill(losesPower: false);

    public void Kill(bool losesPower)
    {
        if (_drive is not null && Disk.Drive == _drive)
        {
            Disk.Drive = _drive.CopyTo(Path.Combine(Path.GetDirectoryName(_drive.Folder)!, Path.GetRandomFileName()), losesPower);
        }

        if (!_isKilled && Disk.States == States)
        {
            Disk.DetachStates();
        }

        (_isKilled, IsFrozen) = (true, false);
        Network.Unplug(this);
        OnKill?.Invoke();
    }

    public void Forget() => All.Remove(_number);

    private static string NameOf<T>() => $"{typeof(T).FullName}, {typeof(T).Assembly.GetName().Name}";

    private bool AwaitDisk()
    {
        TimeSpan began = EventLoop.Current.Now;
        Thread.Sleep(Random.Shared.Next(1, 4));
        while (!IsKilled && EventLoop.Current.Now - began < DiskDelay)
        {
            Thread.Sleep(10);
        }

        OnWrite?.Invoke();

        // Otherwise a single voter would go on acknowledging writes that its successor's disk does not have.
        return !IsKilled && !IsDiskBroken;
    }
}
