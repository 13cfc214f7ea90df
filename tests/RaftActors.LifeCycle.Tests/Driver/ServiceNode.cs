using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>One node through its restarts.</summary>
internal sealed class ServiceNode(Cluster cluster, uint id, string address, Build build)
{
    public const long DiskSize = 10L << 30;

    // The operator and a fault take turns.
    private Task _turn = Task.CompletedTask;
    private TaskCompletionSource _ended = new();
    private IHost? _host;

    public uint Id => id;

    public string Address { get; set; } = address;

    public Build Build { get; private set; } = build;

    /// <summary>What its builds are published for; null for the platform of the others.</summary>
    public string? Platform { get; set; }

    public MemoryDisk Disk { get; set => (field, RestoreUntil) = (value, null); } = new();

    /// <summary>The setting stays for as long as the disk. Only the backup folder would stop it on another, and that has faults.</summary>
    public string? RestoreUntil { get; set; }

    public bool Joins { get; set; }

    /// <summary>From its next start on, it declares <see cref="AppHost.Imported"/> with this file. Null for no such stream.</summary>
    public string? FileToImport { get; set; }

    /// <summary>It runs alone on a disk that it will not keep, so the invariants of the protocol do not watch it.</summary>
    public bool IsOnOldImage { get; set; }

    /// <summary>It runs a build from before the finalized one, and so cannot read every command and event.</summary>
    public bool IsOutdated { get; set; }

    /// <summary>Cut off from the network, also across restarts.</summary>
    public bool IsIsolated
    {
        get;
        set => (Machine!.IsPartitioned, field, cluster.Incidents.HasLostContact) = (value, value, true);
    }

    /// <summary>What the node measures on its disk.</summary>
    public long FreeBytes { get; set; } = DiskSize;

    /// <summary>Since its latest start.</summary>
    public bool HasHadDiskError { get; set; }

    /// <summary>How often it was killed since it last stopped in order.</summary>
    public int Kills { get; private set; }

    public Machine? Machine { get; private set; }

    public bool IsRunning => _host is not null;

    /// <summary>Akka.Cluster may down a node just after the faults, while the checks use it.</summary>
    public bool IsGoingDown =>
        cluster.Plan.IsSharded && (!IsRunning || CoordinatedShutdown.Get(Get<ActorSystem>()).ShutdownReason is not null);

    public IAppClient Client => Get<IAppClient>();

    public RaftStreams Streams => RaftStreams.Get(Get<ActorSystem>());

    /// <summary>The streams that it has led since its start.</summary>
    private IEnumerable<string> Led =>
        Streams.Links.Where(link => link.Status.FirstLedTerm is not null).Select(link => link.Definition.Name!);

    public T Get<T>()
        where T : notnull => (_host ?? throw new RaftActorsException($"Node {id} is down.")).Services.GetRequiredService<T>();

    /// <summary>A caller dies with its process, so it waits no longer than that.</summary>
    public async Task<T> CallAsync<T>(Func<IAppClient, Task<T>> call)
    {
        (Task ended, Task<T> answer) = (_ended.Task, call(Client));
        bool isOutdated = IsOutdated;
        try
        {
            return await Task.WhenAny(answer, ended) == answer ? await answer : throw new RaftActorsException($"Node {id} has ended.");
        }
        catch (RaftSerializationException e) when (isOutdated)
        {
            throw new RaftActorsException($"Node {id} lacks the finalized types.", e);
        }
    }

    public Task<StreamStatus[]> StatusAsync() =>
        CallAsync(_ => Task.WhenAll(Streams.Streams.Select(id => Streams.GetStream(id).GetStatusAsync())));

    public Task StartAsync() => InTurnAsync(StartNowAsync);

    /// <summary>Starts it with these further settings. Returns why that has failed, or null.</summary>
    public async Task<string?> TryStartAsync(string hocon = "")
    {
        string? refusal = null;
        await InTurnAsync(async () => refusal = await TryStartNowAsync(hocon));
        return refusal;
    }

    public Task StopAsync(bool kill) => InTurnAsync(() => StopNowAsync(kill));

    /// <summary>A node that is down stays down.</summary>
    public Task RestartAsync(bool kill, double downSeconds = 0.2, Build? next = null, Action? whileDown = null) => InTurnAsync(async () =>
    {
        if (IsRunning)
        {
            await StopNowAsync(kill);
            await EventLoop.DelayAsync(downSeconds);
            whileDown?.Invoke();
            Build = next ?? Build;
            await StartNowAsync();
        }
    });

    /// <summary>Its packets to the other node are delayed for so long.</summary>
    public async Task CutOffFromAsync(ServiceNode other, double seconds)
    {
        (Machine sender, Machine receiver) = (Machine!, other.Machine!);
        cluster.Trace.Note($"  {this} does not reach {other} for {seconds:0.0} s");
        sender.CutOffFrom.Add(receiver);
        cluster.Past.OnFault(seconds);
        cluster.Incidents.HasLostContact = true;
        await EventLoop.DelayAsync(seconds);
        sender.CutOffFrom.Remove(receiver);
    }

    public override string ToString() => $"node {id}";

    // The first seed may found a second cluster.
    private bool MayBeDowned(Machine machine) => cluster.Incidents.MayBeDowned(machine, Address, wasKilled: Kills > 0)
        || (cluster.Plan.Setup.HasFlag(Setup.Seeds) && this == cluster.Nodes.FirstOrDefault());

    private Task InTurnAsync(Func<Task> action)
    {
        return _turn = RunAsync(_turn);

        async Task RunAsync(Task before)
        {
            await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await action();
        }
    }

    private async Task StartNowAsync()
    {
        string? refusal = await TryStartNowAsync(hocon: "");
        ViolationException.ThrowUnless(refusal is null, "node does not start", () => $"{this}: {refusal}");
    }

    private async Task<string?> TryStartNowAsync(string hocon)
    {
        cluster.Trace.Note($"  {this} starts: {Build}");
        Machine machine = Machine = cluster.NewMachine(Disk);
        (machine.IsPartitioned, HasHadDiskError) = (IsIsolated, false);
        HostApplicationBuilder builder = cluster.NewBuilder($"{this}", machine, cluster.WriteSettings(machine, this));
        builder.Configuration["Raft:Hocon"] += $"\n{hocon}";
        builder.Configuration[AppHost.ImportKey] = FileToImport;
        cluster.Folder?.Mount(this, machine, builder.Configuration);
        if (RestoreUntil is not null)
        {
            (builder.Configuration["Raft:RestoreUntil"], builder.Configuration["Raft:RestoreFrom"]) = (RestoreUntil, cluster.Folder!.Root);
            builder.Configuration["Raft:RestoreAs"] = "production";
        }

        if (cluster.Plan.Setup.HasFlag(Setup.OneCall))
        {
            StartupCode.AddTo(builder.Services, database => cluster.AtStart?.Invoke(this, database) ?? Task.CompletedTask);
        }

        builder.Services.AddSingleton<Action<ActorSystem>>(IsOnOldImage ? _ => { } : system => cluster.Mirrors.Watch(system, machine));
        IHost host = AppHost.Create(builder, cluster.Plan.App, Build, Platform, OnLeading, PublishAsync);
        Stalls stalls = host.Services.GetRequiredService<Stalls>();
        stalls.Witness = cluster.Bookings.WitnessOn(this, machine);
        stalls.KillProcess = () =>
        {
            cluster.Trace.Note($"  {this} dies in a command");
            machine.Kill();
            stalls.End();
        };
        try
        {
            await Task.Run(() => host.StartAsync()).WaitAsync(Cluster.Patience);
            _host = host;
            Streams.Environment.Resources.Watch(new Volume("journal", "disk", null, _ => new(FreeBytes, DiskSize)));
            Get<IHostApplicationLifetime>().ApplicationStopping.Register(OnExit);
        }
        catch (Exception) when (machine.IsKilled)
        {
            // It has died while it started, and is restarted like any other dead node.
            _host = host;
        }
        catch (Exception e)
        {
            cluster.Bury(machine, host);
            cluster.Trace.Note($"  {this} does not start: {e}");
            return e.Message;
        }

        return null;

        // Akka.Cluster has downed the node, and its supervisor restarts it.
        void OnExit()
        {
            if (_host == host && !machine.IsKilled)
            {
                cluster.Trace.Note($"  {this} exits");
                ViolationException.ThrowUnless(MayBeDowned(machine), "downed without a cause", ToString);
                _ = RestartAsync(kill: false);
            }
        }

        void OnLeading(LeaderContext leader, CancellationToken token)
        {
            if (!machine.IsKilled)
            {
                cluster.Resource.Lead(leader.Name, leader.Stream.Id, leader.FencingToken, cluster.History);
                cluster.LeaderServices.OnStarted(leader, machine, token);
            }
        }

        // During faults the broker is slow, and now and then fails, so a reader is often in the middle of its page.
        async Task PublishAsync(StreamId stream, Booked booked)
        {
            int trouble = cluster.Turmoil is { IsCompleted: false } ? cluster.Random.Next(12) : -1;
            await (trouble == 0 ? EventLoop.DelayAsync(cluster.UpTo(2)) : Task.CompletedTask);
            cluster.Broker.Take(stream, machine.IsKilled || trouble == 1 ? throw new IOException("The broker does not answer.") : booked);
        }
    }

    private async Task StopNowAsync(bool kill)
    {
        if (_host is not { } host)
        {
            return;
        }

        cluster.Trace.Note($"  {this} {(kill ? "is killed" : "stops")}");

        // A leader that stops in order finishes its decisions first, if it still has a quorum.
        if (kill || cluster.Turmoil is not null || cluster.Nodes.Exists(node => !node.IsRunning))
        {
            cluster.Incidents.OnLeadersLost(Led);
        }

        cluster.Past.OnNodeStopped();
        (_host, Kills) = (null, kill ? Kills + 1 : 0);
        if (!kill)
        {
            await Cluster.InTimeAsync(Task.Run(() => host.StopAsync()), $"the stop of {this}");
        }

        cluster.Bury(Machine!, host);
        Interlocked.Exchange(ref _ended, new()).SetResult();
    }
}
