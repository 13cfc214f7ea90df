using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Nodes start in a way in which they do not find the service's data, although it exists. None may serve an empty state, and the service
/// is whole again when the mistake has been undone.
/// </summary>
internal sealed class FalseStarts(Cluster cluster, NodeChanges nodes, Clients clients)
{
    public async Task RunAsync(int pick)
    {
        const double Seconds = 30;
        bool usesImage = pick % 4 == 3 && cluster.Folder is not null;
        bool imports = pick % 8 == 4;
        await nodes.GrowAndSettleAsync(usesImage || imports ? 2 : 1);
        await clients.PauseAsync();
        MemoryDisk? image = usesImage ? await TakeImageAsync(cluster.Nodes[0]) : null;
        cluster.Past.OnFault(Seconds);
        string[] folders = [.. cluster.Nodes.Select(node => node.Disk.Drive!.Folder)];
        await StopAllAsync();
        await ((pick % 4) switch
        {
            1 => StartRenamedAsync(),
            2 => StartNewNodesAsync(),
            _ when imports => StartWithDifferentFilesAsync(),
            _ when image is not null => StartOnImageAsync(cluster.Nodes[0], image),
            _ => StartWithoutVolumesAsync(folders),
        });
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAsync()));
        await nodes.GrowAndSettleAsync(1);
    }

    private static async Task<StreamStatus> OrdersOnAsync(ServiceNode node) =>
        (await node.StatusAsync()).Single(status => status.Name == IAppClient.Orders);

    /// <summary>Each node finds an empty folder at the path that its last process has used.</summary>
    private async Task StartWithoutVolumesAsync(string[] folders)
    {
        cluster.Trace.Note("  the nodes start without their volumes");
        MemoryDisk[] disks = [.. cluster.Nodes.Select(node => node.Disk)];
        foreach ((ServiceNode node, string folder) in cluster.Nodes.Zip(folders))
        {
            TemporaryFolder.Delete(folder);
            node.Disk = new MemoryDisk { Drive = new Drive(folder) };
        }

        await ExpectNoServiceAsync([.. cluster.Nodes], "no empty stream is founded");
        await StopAllAsync();
        foreach ((ServiceNode node, MemoryDisk disk) in cluster.Nodes.Zip(disks))
        {
            node.Disk = disk;
        }
    }

    /// <summary>A stream's ID follows from its name, so another ID is what a new name does.</summary>
    private async Task StartRenamedAsync()
    {
        cluster.Trace.Note("  the declared stream has another ID");
        cluster.OrdersId = 7;
        await ExpectNoServiceAsync([.. cluster.Nodes], "does not declare");
        await (cluster.IsOnDisk ? GiveUpAsync(new StreamId(cluster.OrdersId.Value)) : Task.CompletedTask);
        await StopAllAsync();
        cluster.OrdersId = null;
    }

    /// <summary>A majority of the listed nodes is new, and all that have the data are down.</summary>
    private async Task StartNewNodesAsync()
    {
        cluster.Trace.Note("  new nodes start while the others are down");
        Build build = cluster.Nodes[0].Build;
        ServiceNode[] added = [.. Enumerable.Range(0, cluster.Nodes.Count + 1).Select(_ => cluster.NewNode(cluster.NextId, build))];
        cluster.Nodes.AddRange(added);
        await ExpectNoServiceAsync(added, reason: "");
        await StopAllAsync();
        cluster.Nodes.RemoveAll(added.Contains);
    }

    /// <summary>The nodes declare one more database, and only one of them has the real file to import. The others have a sample.</summary>
    private async Task StartWithDifferentFilesAsync()
    {
        cluster.Trace.Note("  the nodes have different files to import");
        ServiceNode holder = cluster.OneOf([.. cluster.Nodes]);
        cluster.Nodes.ForEach(node => node.FileToImport = NewDatabase(node == holder ? "real" : "sample"));
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAsync()));
        await EventLoop.DelayAsync(15);
        foreach (ServiceNode node in cluster.Nodes)
        {
            StreamStatus imported = (await node.StatusAsync()).Single(status => status.Name == AppHost.Imported);
            ThrowUnless(
                imported.LastEntry == EntryId.Zero && imported.HealthReason?.Contains("different files", StringComparison.Ordinal) == true,
                "different files are not refused",
                () => $"{node} has {imported.LastEntry}, and is {imported.Health}: {imported.HealthReason}");
        }

        await GiveUpAsync(RaftSettings.IdOf(AppHost.Imported));
        await StopAllAsync();
        cluster.Nodes.ForEach(node => node.FileToImport = null);
    }

    private string NewDatabase(string row)
    {
        string file = cluster.NewFile("db");
        using SqliteConnection connection = new($"Data Source={file};Pooling=False");
        connection.Execute("CREATE TABLE Products (Name TEXT); INSERT INTO Products VALUES (@row)", new { row });
        return file;
    }

    /// <summary>Copies a node's disk, and returns when the backups have a write that the copy lacks.</summary>
    private async Task<MemoryDisk> TakeImageAsync(ServiceNode node)
    {
        await node.StopAsync(kill: false);
        MemoryDisk image = new() { States = node.Disk.States, Drive = node.Disk.Drive!.CopyTo(cluster.NewFile("image"), false) };
        image.DetachStates();
        await node.StartAsync();
        await nodes.GrowAndSettleAsync(1);
        await clients.WriteAsync(IAppClient.Orders);
        await EventLoop.DelayAsync(12);
        return image;
    }

    /// <summary>Only the backups can tell the node that its disk is old, because the others are down.</summary>
    private async Task StartOnImageAsync(ServiceNode node, MemoryDisk image)
    {
        cluster.Trace.Note($"  {node} starts on an old image of its disk");
        MemoryDisk current = node.Disk;
        (node.Disk, node.IsOnOldImage) = (image, true);
        await node.StartAsync();
        await EventLoop.DelayAsync(8);
        StreamStatus orders = await OrdersOnAsync(node);
        bool knows = (orders.Faults & (Faults.AwaitsEntries | Faults.BehindBackups)) != Faults.None;
        ThrowUnless(knows && !orders.IsReady, "an old image is not noticed", () => $"{node} is {orders.Health}: {orders.HealthReason}");
        await node.StopAsync(kill: false);
        (node.Disk, node.IsOnOldImage) = (current, false);
    }

    /// <summary>Starts these nodes, and checks them.</summary>
    private async Task ExpectNoServiceAsync(ServiceNode[] started, string reason)
    {
        await Task.WhenAll(started.Select(node => node.StartAsync()));
        await EventLoop.DelayAsync(8);
        foreach (ServiceNode node in started)
        {
            StreamStatus orders = await OrdersOnAsync(node);
            ThrowUnless(orders.Term == Term.Zero, "an empty stream is founded beside its data", () => $"on {node}");
            HealthReportEntry ready = (await node.Get<HealthCheckService>().CheckHealthAsync()).Entries["raft-ready"];
            ThrowUnless(
                ready.Status == HealthStatus.Unhealthy && ready.Description!.Contains(reason, StringComparison.Ordinal),
                "a node without its data does not say so",
                () => $"{node} is {ready.Status}: {ready.Description}");
        }
    }

    /// <summary>The operator deletes what a stream has left that was never founded, such as its empty store.</summary>
    private async Task GiveUpAsync(StreamId id)
    {
        foreach (ServiceNode node in cluster.Nodes)
        {
            await node.Streams.StopStreamAsync(id);
            await node.Streams.DeleteDataAsync(id, new NodeId(node.Id));
        }
    }

    private Task StopAllAsync() => Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync(kill: false)));
}
