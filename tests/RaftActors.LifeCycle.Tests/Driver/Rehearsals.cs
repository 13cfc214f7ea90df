using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Rehearses a restore on one further node, which keeps the backup path of the running service. It takes a write that the model does not
/// know, so the checks of this and later steps fail if that ever reaches the service.
/// </summary>
internal sealed class Rehearsals(Cluster cluster, Tool tool)
{
    /// <summary>The number of the rehearsal's write. The clients of the service count from 1, and never get this far.</summary>
    private const long TestOrder = 1_000_000_000;

    private readonly SortedSet<string> _acts = new(StringComparer.Ordinal);

    public async Task RunAsync()
    {
        string moment = MomentRestores.Text(DateTimeOffset.UtcNow);
        await EventLoop.DelayAsync(10);
        ServiceNode node = new(cluster, 1, cluster.NewAddress(), cluster.Nodes[0].Build);
        string[] restore = ["restore", "--from", cluster.Folder!.Root, "--until", moment, "--as", "rehearsal"];

        // Whether the folder must have a moment is checked by the real restores.
        if ((await cluster.WithoutNodes(() => tool.RunAsync(restore, node))).ExitCode != 0)
        {
            return;
        }

        Machine machine = cluster.NewMachine(node.Disk);
        IHost host = NewHost(node, machine);
        await Cluster.InTimeAsync(Task.Run(() => host.StartAsync()), "the start of the rehearsal");
        await Cluster.RetryAsync("the rehearsal takes no write", async () =>
        {
            IAppStream orders = (await host.Services.GetRequiredService<IAppClient>().FindAsync(IAppClient.Orders))!;
            await orders.ProposeAsync(CommandKind.Plain, TestOrder, key: "rehearsal", inSession: false);
        });
        await EventLoop.DelayAsync(15);
        await Cluster.InTimeAsync(Task.Run(() => host.StopAsync()), "the stop of the rehearsal");
        cluster.Bury(machine, host);

        ThrowUnless(_acts.Count == 0, "a rehearsal acts on the world", () => string.Join(", ", _acts));
        string? written = FolderLayout.NodeFoldersBelow(cluster.Folder.Root).FirstOrDefault(folder => IsOf(node, folder));
        ThrowUnless(written is null, "a rehearsal writes backups", () => written!);
    }

    private static bool IsOf(ServiceNode node, string folder)
    {
        NodeRows rows = new(folder, default);
        rows.Refresh();
        return rows.Last?.Address == node.Address;
    }

    private Action OnActorStarted(string id, long token)
    {
        _acts.Add($"the actor {id}");
        return () => { };
    }

    /// <summary>The application with the settings of the service, and with none of its oracles.</summary>
    private IHost NewHost(ServiceNode node, Machine machine)
    {
        HostApplicationBuilder builder = AppHost.NewBuilder(
            cluster.WithoutNodes(() => cluster.WriteSettings(machine, node)),
            cluster.Trace.LogOf("rehearsal", machine, (_, _) => { }),
            OnActorStarted);
        cluster.Folder!.Mount(node, machine, builder.Configuration);
        builder.Services.AddSingleton<Action<ActorSystem>>(_ => { });
        return AppHost.Create(
            builder,
            cluster.Plan.App,
            node.Build,
            platform: null,
            onLeading: (leader, _) => _acts.Add($"the service of {leader.Name}"),
            send: (stream, _) => Task.FromResult(_acts.Add($"the reader of {stream}")));
    }
}
