using Akka.Actor;
using Akka.Persistence;
using RaftActors.Journal;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What a second operator does in a <see cref="Storm"/>, whatever procedure the first one is in the middle of.</summary>
internal sealed class Chores(Cluster cluster, Clients clients, Repairs repairs)
{
    private readonly Tool _tool = new(cluster);

    public IEnumerable<Func<Task>> All =>
    [
        MoveLeaderAsync, () => OnMembersAsync("compacts the log", CompactAsync), RestrainAsync, UseToolAsync, ProbeAsync, RebuildAsync,
        SkipGoodEntryAsync,
        .. cluster.Plan.Setup.HasFlag(Setup.Wal) ? [InspectLogAsync] : Array.Empty<Func<Task>>(),
    ];

    public static async Task CompactAsync(RaftStream member)
    {
        await member.TakeSnapshotAsync();
        LogIndex covered = (await member.GetStatusAsync()).SnapshotIndex;
        await member.ReadCommittedAsync(covered.Next);
        await member.TruncateLogAsync(covered.Next);
    }

    public static Task OnStreamsAsync(ServiceNode node, IEnumerable<StreamId> streams, Func<RaftStream, Task> act) =>
        node.CallAsync(async _ =>
        {
            await Task.WhenAll(streams.Select(id => Cluster.TryAsync(() => act(node.Streams.GetStream(id)))));
            return streams;
        });

    /// <summary>Only a leader can hand over, so every node is asked.</summary>
    public static Task MoveLeadersAsync(Cluster cluster, ServiceNode to) => Task.WhenAll(cluster.Running.Select(node =>
        Cluster.TryAsync(() => OnStreamsAsync(node, node.Streams.Streams, member => member.TransferLeadershipAsync(new NodeId(to.Id))))));

    /// <summary>Does nothing if the node has no member of that stream. A failure is ignored.</summary>
    public static Task OnMemberAsync(ServiceNode node, string stream, Func<RaftStream, Task> act) => Cluster.TryAsync(
        () => OnStreamsAsync(node, [.. node.Streams.Links.Where(link => link.Definition.Name == stream).Select(link => link.Id)], act));

    /// <summary>The operator frees space on a node that may lack its states. That must cost no reader a command.</summary>
    public static Task TruncateAsync(ServiceNode node) => Cluster.TryAsync(() => OnStreamsAsync(
        node, node.Streams.Streams, async member => await member.TruncateLogAsync((await member.GetStatusAsync()).SnapshotIndex.Next)));

    private Task MoveLeaderAsync() => OnMembersAsync("moves the leader", member => cluster.Random.Next(3) switch
    {
        0 => member.TransferLeadershipAsync(new NodeId(cluster.OneOf(0u, cluster.AnyNode().Id))),
        1 => member.StepDownAsync(),
        _ => member.TriggerElectionAsync(),
    });

    private Task RestrainAsync() => OnMembersAsync("pauses a peer or the writes", async member =>
    {
        double seconds = 0.01 + cluster.UpTo(4);
        await Cluster.TryAsync(() => cluster.Random.Next(2) == 0
            ? member.PauseReplicationAsync(new NodeId(cluster.AnyNode().Id), TimeSpan.FromSeconds(seconds))
            : member.EnterReadOnlyModeAsync());
        await EventLoop.DelayAsync(seconds);
        await member.LeaveReadOnlyModeAsync();
    });

    /// <summary>A healthy member of any kind of stream fetches its state. That must change nothing.</summary>
    private Task RebuildAsync()
    {
        ServiceNode node = cluster.AnyNode();
        RaftStream member = cluster.AnyMemberOn(node);
        cluster.Trace.Note($"  on {node}, the operator rebuilds {member.Definition.Name}");
        cluster.Incidents.OnLeadersLost([member.Definition.Name!]);
        return node.CallAsync(_ => member.RebuildAsync(TimeSpan.FromSeconds(5)));
    }

    /// <summary>The operator names the wrong entry, one whose caller has its result.</summary>
    private async Task SkipGoodEntryAsync()
    {
        (long number, int history) = (clients.NextNumber(), cluster.History);
        await clients.CallOnceAsync(cluster.AnyNode(), IAppClient.Orders, CommandKind.Plain, number);
        LogIndex index = cluster.Bookings.Of(number)?.Id.Index ?? throw new RaftActorsException("Its node has died.");
        await Task.WhenAll(cluster.Running.Select(node => OnMemberAsync(node, IAppClient.Orders, async member =>
        {
            RepairAnswer answer = await member.SkipEntryAsync(index, confirm: true);
            ThrowUnless(answer.Outcome != RepairOutcome.Done || history != cluster.History, "a good command is skipped", answer.ToString);
        })));
    }

    private Task ProbeAsync() => Task.WhenAll(cluster.Running.Select(Callers.HealthOfAsync));

    /// <summary>The operator suspects the disk of a running node. None of the commands may harm its log.</summary>
    private async Task InspectLogAsync()
    {
        ServiceNode node = cluster.AnyNode();
        (Machine machine, string folder) = (node.Machine!, node.Disk.Drive!.Folder);
        PersistenceHealthCheckResult health = await node.CallAsync(
            _ => Akka.Persistence.Persistence.Instance.Apply(node.Get<ActorSystem>()).CheckJournalHealthAsync(RaftJournal.JournalPluginId));
        if (machine.IsKilled)
        {
            return;
        }

        bool isUnhealthy = health.Status == PersistenceHealthStatus.Unhealthy;
        ThrowUnless(!isUnhealthy || node.HasHadDiskError, CallerModel.TooBad, () => $"{node}: {health}");
        if (cluster.Random.Next(6) == 0)
        {
            await _tool.RunOnFilesAsync(["journal", "probe", folder, "--seconds", "0.01", "--writers", cluster.OneOf("1", "2")]);
        }
        else if (health.Status == PersistenceHealthStatus.Healthy)
        {
            int code = await _tool.RunOnFilesAsync(["journal", "repair", Path.Combine(folder, "log"), "--accept-loss"]);
            ThrowUnless(code != 0 || machine.IsKilled || !node.IsRunning, "a log in use is repaired", node.ToString);
        }
    }

    private Task UseToolAsync()
    {
        ServiceNode node = cluster.AnyNode();
        string[] at = ["--node", node.Address], ofStream = [.. at, "--stream", cluster.AnyMemberOn(node).Definition.Name!];
        return cluster.Random.Next(3) == 0 ? repairs.BackUpAsync(node, words => _tool.RunAsync(words.Split(' '))) : _tool.RunAsync(
            cluster.Random.Next(cluster.Plan.IsOnDisk ? 6 : cluster.Plan.HasJournal ? 5 : 4) switch
            {
                0 => ["purge", .. at, "--confirm", "purge deleted data"],
                1 => ["backup", .. ofStream, "--out", cluster.NewFile("backup")],
                2 => ["transfer", .. ofStream, "--to", $"{cluster.AnyNode().Id}"],
                3 => ["status", "--nodes", node.Address],
                4 => ["persistence", "ids", .. at, "--top", cluster.OneOf("bytes", "events"), "--table"],
                _ => ["sql", .. at, "--stream", IAppClient.FullNameOf(cluster.AnyStream()), "SELECT * FROM entries"],
            });
    }

    /// <summary>On about half of one node's members, also those of the catalog, the locks and the journal.</summary>
    private Task OnMembersAsync(string what, Func<RaftStream, Task> act)
    {
        ServiceNode node = cluster.AnyNode();
        StreamId[] streams = [.. node.Streams.Streams.Where(_ => cluster.Random.Next(2) == 0)];
        cluster.Trace.Note($"  on {node}, the operator {what} of the streams {string.Join(", ", streams)}");
        return OnStreamsAsync(node, streams, act);
    }
}
