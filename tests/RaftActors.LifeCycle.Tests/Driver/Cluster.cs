using System.Globalization;
using System.Text.Json.Nodes;
using Akka.Coordination;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Determinism.Substitutes;
using RaftActors.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.LifeCycle.Tests.Oracles;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The nodes of the service, with their settings and the world around them.</summary>
internal sealed class Cluster(Plan plan, Trace trace) : IAsyncDisposable
{
    /// <summary>How long anything may take, in virtual time.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(150);

    private const int ReplicaDeleted = 641;

    private static readonly int[] Sizes = [3, 4, 5, 1];

    private readonly TemporaryFolder _folder = new();
    private readonly List<ServiceNode> _all = [];
    private readonly List<Machine> _machines = [];
    private readonly List<Task> _burials = [];
    private readonly string _tinySettings = plan.Setup.HasFlag(Setup.Tiny) ? TinySettings.Draw(plan, trace) : "";
    private readonly Alarms _alarms = new(plan);
    private int _files;
    private int _hosts;

    public Plan Plan => plan;

    public Trace Trace => trace;

    public Random Random { get; } = new(plan.Seed);

    public MemoryNetwork Network => field ??= new() { IsCompressed = _tinySettings.Contains("lz4", StringComparison.Ordinal) };

    public FencedResource Resource { get; } = new();

    public Broker Broker { get; } = new();

    public Residents Residents { get; } = new();

    /// <summary>It runs only in a life with Akka.Cluster.</summary>
    public Guest Guest => field ??= new(this);

    /// <summary>Null in a life without continuous backups.</summary>
    public BackupFolder? Folder => plan.HasBackups ? field ??= new(this) : null;

    public Past Past { get; } = new();

    public CoreMirrors Mirrors { get; } = new();

    public Bookings Bookings => field ??= new(this);

    public LeaderServices LeaderServices { get; } = new();

    public NarrowWindows Windows => field ??= new(this);

    public ServiceModel Model { get; private set; } = new();

    /// <summary>The state is in SQLite, from the beginning or since a deployment has moved it.</summary>
    public bool IsOnDisk { get; set; } = plan.IsOnDisk;

    /// <summary>The write-ahead log takes a hang of a few seconds for a failure of the disk.</summary>
    public bool HasShortDiskTimeout => _tinySettings.Contains(TinySettings.DiskTimeout, StringComparison.Ordinal);

    /// <summary>Counts restores and forced recoveries.</summary>
    public int History { get; private set; }

    /// <summary>The nodes that the operator counts as members.</summary>
    public List<ServiceNode> Nodes { get; } = [];

    /// <summary>Also those that are being drained.</summary>
    public ServiceNode[] Running => [.. _all.Where(node => node.IsRunning)];

    /// <summary>Addresses of earlier clusters that no node of this one has.</summary>
    public HashSet<string> Forbidden { get; } = [];

    /// <summary>The faults of the current step, or null if it has none. Any call may fail until the step is over.</summary>
    public Task? Turmoil { get; set; }

    /// <summary>The <see cref="StartupCode"/> of the nodes that start from now on, or null.</summary>
    public Func<ServiceNode, RaftDataSource, Task>? AtStart { get; set; }

    /// <summary>The ID that the nodes which start from now on give the declared stream; null for that of its name.</summary>
    public uint? OrdersId { get; set; }

    /// <summary>What has happened for which the guarantees ask for the operator.</summary>
    public Incidents Incidents { get; } = new();

    /// <summary>These good commands and timers may have been skipped, unless they were acknowledged.</summary>
    public HashSet<long> ThrownByBrokenBuild { get; } = [];

    public uint NextId => _all.Select(n => n.Id).DefaultIfEmpty().Max() + 1;

    public static bool IsOrdinary(Exception e) =>
        e is (RaftActorsException and not RaftSerializationException) or TimeoutException or OperationCanceledException
            or ObjectDisposedException or LeaseException;

    public static async Task InTimeAsync(Task task, string what)
    {
        await Task.WhenAny(task, Task.Delay(Patience));
        ViolationException.ThrowUnless(task.IsCompleted, "no answer", () => $"{what} has not ended after {Patience.TotalSeconds} s");
        await task;
    }

    /// <summary>Repeats a check, which returns what is still wrong, until it returns null.</summary>
    public static async Task UntilAsync(string rule, Func<Task<string?>> check)
    {
        TimeSpan began = EventLoop.Current.Now;
        while (true)
        {
            string? problem;
            try
            {
                Task<string?> checking = check();
                await InTimeAsync(checking, rule);
                problem = await checking;
            }
            catch (Exception e) when (IsOrdinary(e))
            {
                problem = e.Message;
            }

            if (problem is null)
            {
                return;
            }

            TimeSpan waited = EventLoop.Current.Now - began;
            ViolationException.ThrowUnless(waited < Patience, rule, () => problem);
            await EventLoop.DelayAsync(Math.Max(0.5, waited.TotalSeconds / 10));
        }
    }

    public static Task RetryAsync(string rule, Func<Task> call) => UntilAsync(rule, async () =>
    {
        await call();
        return null;
    });

    /// <summary>For a call during faults. Only a false answer, or none at all, is a violation.</summary>
    public static async Task TryAsync(Func<Task> call)
    {
        try
        {
            await InTimeAsync(call(), call.Method.Name);
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            // Whether the service is available is checked after the faults.
        }
    }

    public T OneOf<T>(params T[] choices) => choices[Random.Next(choices.Length)];

    public T[] Shuffled<T>(IEnumerable<T> items)
    {
        T[] shuffled = [.. items];
        Random.Shuffle(shuffled);
        return shuffled;
    }

    /// <summary>A time that is often only milliseconds.</summary>
    public double UpTo(double seconds) => seconds * Math.Pow(Random.NextDouble(), 3);

    public string AnyStream() => VictimOf(Random.Next());

    /// <exception cref="RaftActorsException">All are down.</exception>
    public ServiceNode AnyNode() => Nodes.Where(n => n is { IsRunning: true, Joins: false }).ToArray() is { Length: > 0 } running
        ? running[Random.Next(running.Length)]
        : throw new RaftActorsException("No node is running.");

    /// <summary>Asks any node for the catalog's tenants, until one answers.</summary>
    public async Task<Tenant[]> ListTenantsAsync()
    {
        Tenant[] tenants = [];
        await RetryAsync("no list of tenants", async () => tenants = await AnyNode().CallAsync(client => client.ListAsync()));
        return tenants;
    }

    /// <summary>Any stream that a node runs, also that of the catalog, the locks, the journal or a database.</summary>
    public RaftStream AnyMemberOn(ServiceNode node) => node.Streams.Streams.Order().ToArray() is [_, ..] all
        ? node.Streams.GetStream(OneOf(all))
        : throw new RaftActorsException($"{node} runs no stream.");

    /// <summary>The running members of a stream, by its full name.</summary>
    public async Task<(ServiceNode Node, StreamStatus Status)[]> MembersAsync(string stream)
    {
        List<(ServiceNode, StreamStatus)> members = [];
        foreach (ServiceNode node in Nodes.ToList().Where(n => n.IsRunning))
        {
            members.AddRange((await node.StatusAsync()).Where(s => s.Name == stream).Select(s => (node, s)));
        }

        return members.Count > 0 ? [.. members] : throw new RaftActorsException($"No member of {stream} is running.");
    }

    /// <summary>The declared stream for an even pick, and a tenant for an odd one.</summary>
    public string VictimOf(int pick) => pick % 2 == 0 ? IAppClient.Orders : Model.Streams.Last().Name;

    /// <summary>The leader for the picks 0 and 1, a follower for 2 and 3, and so on.</summary>
    public async Task<ServiceNode> MemberAsync(string name, int pick) =>
        (await MembersAsync(IAppClient.FullNameOf(name))).MaxBy(m => m.Status.Role == Role.Leader == (pick % 4 < 2)).Node;

    public ServiceNode NewNode(uint id, Build build, string? address = null)
    {
        _all.Add(new ServiceNode(this, id, address ?? NewAddress(), build));
        return _all[^1];
    }

    /// <summary>Runs code that writes the settings of another cluster, which list none of these nodes.</summary>
    public T WithoutNodes<T>(Func<T> write)
    {
        ServiceNode[] nodes = [.. Nodes];
        Nodes.Clear();
        T result = write();
        Nodes.AddRange(nodes);
        return result;
    }

    public string NewAddress() => $"host{++_hosts}.invalid:4251";

    /// <summary>The operator has stopped all processes of the previous history that are not part of the new one.</summary>
    public void BeginHistory(ServiceModel model)
    {
        Guest.Kill();
        (Model, History) = (model, History + 1);
        Past.OnHistory(model);
        Mirrors.OnNewHistory();
    }

    /// <summary>Lists new nodes for a restore in place of the old ones, which are down. The pick chooses their number and ids.</summary>
    public void ReplaceNodes(int pick, Build build)
    {
        ServiceNode[] old = [.. Nodes];
        Nodes.Clear();
        for (int i = 0; i < Sizes[pick % Sizes.Length]; i++)
        {
            Nodes.Add(pick / 4 % 2 == 1 && i < old.Length ? NewNode(old[i].Id, build, old[i].Address) : NewNode(NextId, build));
        }

        Forbidden.UnionWith(Network.Dialled.Keys.Where(a => a.StartsWith("host", StringComparison.Ordinal)));
        Forbidden.ExceptWith(Nodes.Select(n => n.Address));
        Network.Dialled.Clear();
    }

    /// <param name="disk">Null for the tool on a machine that has no data.</param>
    public Machine NewMachine(MemoryDisk? disk)
    {
        disk?.Drive ??= plan.Setup.HasFlag(Setup.Wal) ? new Drive(NewFile("data")) : null;
        disk ??= new MemoryDisk();
        disk.States ??= NewFile("states");
        _machines.Add(new Machine(Network, disk));
        Windows.Watch(_machines[^1]);
        return _machines[^1];
    }

    public string NewFile(string extension) => _folder.File($"{++_files}.{extension}");

    /// <summary>What every process of the application begins with.</summary>
    public HostApplicationBuilder NewBuilder(string name, Machine machine, string settings) => AppHost.NewBuilder(
        settings,
        trace.LogOf(name, machine, (eventId, line) =>
        {
            Incidents.OnLogged(machine, line);
            _alarms.OnLogged(eventId, line);
            if (eventId == ReplicaDeleted)
            {
                OnReplicaDeleted(machine, line);
            }
        }),
        (id, token) => Residents.Enter(id, token, name, () => machine is { IsKilled: false, WasFrozen: false }));

    /// <summary>Starts a process that is none of the nodes, on a new machine.</summary>
    public async Task<(Machine Machine, IHost Host)> StartDisklessAsync(
        string name, Func<HostApplicationBuilder, IHost> create, string? address = null)
    {
        Machine machine = NewMachine(disk: null);
        IHost host = create(NewBuilder(name, machine, WriteSettings(machine, null, address)));
        await InTimeAsync(Task.Run(() => host.StartAsync()), $"the start of the {name}");
        return (machine, host);
    }

    /// <summary>Writes the appsettings.json of a node, of the guest at that address, or of the tool, and returns its path.</summary>
    public string WriteSettings(Machine machine, ServiceNode? node, string? guest = null)
    {
        IEnumerable<string> seeds = Nodes.Select(seed => $"\"akka.tcp://{AppHost.SystemName}@{seed.Address}\"");
        string every = plan.SnapshotEvery == Plan.ByDefault ? "auto" : $"{plan.SnapshotEvery}";
        JsonObject raft = new()
        {
            ["Nodes"] = new JsonObject(Nodes.Select(n => new KeyValuePair<string, JsonNode?>($"{n.Id}", n.Address))),
            ["Hocon"] = $$"""
                {{machine.Hocon}}
                {{AkkaSettings.ThreadsKey}} = on
                raft-actors { development = off, host-directory = {{TestHocon.Quote(_folder.File("hosts"))}} }
                raft-actors.stream-defaults { snapshot-every-entries = {{every}}, snapshot-reserved-entries = 5 }
                {{(plan.Setup.HasFlag(Setup.Brief) ? "raft-actors.stream-defaults.snapshot-block-bytes = 32KiB" : "")}}
                raft-actors.journal.wal { segment-size = {{(plan.HasLargeSegments ? 1024 : 64)}}k, spare-segments = 1 }
                {{(plan.Setup.HasFlag(Setup.Unsynced) ? "raft-actors.journal.wal.fsync = off" : "")}}
                {{(plan.Setup.HasFlag(Setup.Seeds) ? $"akka.cluster.seed-nodes = [{string.Join(", ", seeds)}]" : "")}}
                {{_tinySettings}}
                """,
        };
        if (node is not null)
        {
            raft["Nodes"]![$"{node.Id}"] = node.Address;
            (raft["NodeId"], raft["Join"]) = (node.Id, node.Joins);
            raft["HealEmptyDisks"] = plan.HealsEmptyDisks;
        }

        if (guest is not null)
        {
            raft["Address"] = guest;
        }

        if (machine.Disk.Drive is { } drive)
        {
            raft["DataPath"] = drive.Folder;
        }

        // One node's hold is enough for all. So one lacks the setting, unless it might be left alone.
        bool reliesOnOthers = node?.Id == 2 && plan.Nodes >= 3 && History == 0 && !plan.Has(Procedure.Recover);
        if (plan.IsManual && !reliesOnOthers)
        {
            raft["Finalize"] = "Manual";
        }

        string path = NewFile("json");
        File.WriteAllText(path, new JsonObject { ["Raft"] = raft, [AppHost.OrdersIdKey] = OrdersId }.ToJsonString());
        return path;
    }

    /// <summary>Ends a process. Its host stops in the background, cut off from disk and network, so that its timers end.</summary>
    public void Bury(Machine machine, IHost host)
    {
        machine.Kill();
        host.Services.GetRequiredService<Stalls>().End();
        _burials.Add(Task.Run(async () =>
        {
            using (host)
            {
                await host.StopAsync();
            }
        }));
    }

    public async ValueTask DisposeAsync()
    {
        // No later process needs a copy of the disks.
        _machines.ForEach(machine => (machine.Disk.States, machine.Disk.Drive) = (null, null));
        _machines.ForEach(machine => machine.Kill());
        Guest.Kill();
        Task stopped = Task.WhenAll(_all.Select(n => n.StopAsync(kill: true)));
        await Task.WhenAny(stopped, EventLoop.DelayAsync(200));
        await Task.WhenAny(Task.WhenAll(_burials), EventLoop.DelayAsync(30));
        _machines.ForEach(machine => machine.Forget());
        _folder.Dispose();
    }

    private void OnReplicaDeleted(Machine machine, string line)
    {
        StreamId tenant = new(uint.Parse(line.TrimEnd(' ', '.').Split(' ')[^1], CultureInfo.InvariantCulture));
        if (Model.IsStable(tenant) && _all.Find(node => node.Machine == machine) is { } node)
        {
            Mirrors.OnReplicaDeleted(tenant, new NodeId(node.Id));
        }
    }
}
