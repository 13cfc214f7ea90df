using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Coordination;
using RaftActors.Internal.Members;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.LifeCycle.Tests.Oracles;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What must hold after every procedure, and at the end.</summary>
internal sealed class Inspector(Cluster cluster, Clients clients, Outbox outbox)
{
    private const int DeclaredStreams = 3;
    private const int Replicas = 3;

    public async Task CheckAsync()
    {
        await Cluster.UntilAsync("the cluster does not settle", WhyUnsettledAsync);
        await VerifyStreamsAsync();
        cluster.Resource.VerifyTerms();
        await Task.WhenAll(cluster.Nodes.Select(node => Cluster.UntilAsync(
            "a leader service runs in the wrong place", () => cluster.LeaderServices.WhatIsWrongAsync(node, Deployments.IsLedger))));
        await clients.Repetitions.RepeatOldKeysAsync();
        await UseAsync();
        await WatchAsync();
        await Cluster.UntilAsync("an event is not published", () => Task.FromResult(cluster.Broker.WhatIsMissing(cluster.Model.Streams)));
        await clients.CheckOptionalPartsAsync();
        clients.Resume();
        string[] dialled = [.. cluster.Forbidden.Where(cluster.Network.Dialled.ContainsKey)];
        ViolationException.ThrowUnless(dialled.Length == 0, "the old cluster was dialled", () => string.Join(", ", dialled));
    }

    /// <summary>Lets the reader and a lock's holder take positions and tokens out of the service.</summary>
    public async Task UseAsync()
    {
        if (!outbox.IsAway)
        {
            await clients.WriteAsync(IAppClient.Orders);
            await VerifyAsync(cluster.Model.Orders);
            await outbox.CatchUpAsync();
        }

        await TakeLockAsync();
    }

    public async Task CheckEndAsync()
    {
        if (cluster.Plan.HasLargeSegments)
        {
            // Together they exceed a page of events.
            CommandKind[] kinds = [CommandKind.LargeCommand, CommandKind.LargeCommand, CommandKind.LargeCommand, CommandKind.Plain];
            await Task.WhenAll(kinds.Select(kind => clients.WriteAsync(IAppClient.Orders, kind)));
        }

        if (cluster.Random.Next(4) == 0)
        {
            await Task.WhenAll(cluster.Nodes.Select(node => node.RestartAsync(kill: true)));
        }

        foreach (ServiceNode node in cluster.Plan.Setup.HasFlag(Setup.Brief) ? [cluster.AnyNode()] : cluster.Nodes)
        {
            // The node is then killed between these keys and their repetitions.
            bool isBusy = cluster.IsOnDisk && cluster.Random.Next(2) == 0;
            Task keys = isBusy ? new Requests(cluster, clients).RepeatManyKeysAsync() : Task.CompletedTask;
            await (isBusy ? EventLoop.DelayAsync(0.2) : Task.CompletedTask);
            await node.StopAsync(kill: true);
            await Task.WhenAll(cluster.Model.Streams.Select(stream => clients.WriteAsync(stream.Name)));
            await node.StartAsync();
            await keys;
            await Cluster.UntilAsync("the cluster does not settle", WhyUnsettledAsync);
        }

        await (cluster.Plan.App.HasTape && cluster.Random.Next(2) == 0 ? clients.Tapes.FailOnceAsync() : Task.CompletedTask);
        outbox.IsAway = false;
        await CheckAsync();
        await clients.PauseAsync();
        await AwaitTimersAsync();
    }

    /// <summary>Null when every stream has the members that it should have, all of them serve, and no node has other data.</summary>
    public async Task<string?> WhyUnsettledAsync()
    {
        if (cluster.Nodes.Find(n => !n.IsRunning || n.Machine!.IsKilled) is { } down)
        {
            return $"{down} is down";
        }

        Tenant[] tenants = await cluster.AnyNode().CallAsync(client => client.ListAsync());
        NodeId[] all = [.. cluster.Nodes.Select(n => new NodeId(n.Id)).Order()];
        if (tenants.FirstOrDefault(t => t.IsMoving || t.Nodes.Count != Math.Min(Replicas, all.Length) || t.Nodes.Except(all).Any())
            is { } misplaced)
        {
            return $"{misplaced.Name} is placed on {string.Join(", ", misplaced.Nodes)}{(misplaced.IsMoving ? " and moving" : "")}";
        }

        foreach (ServiceNode node in cluster.Nodes.ToList())
        {
            StreamStatus[] streams = await node.StatusAsync();
            int expected = DeclaredStreams + (cluster.Plan.HasJournal ? 1 : 0) + (cluster.Plan.App.HasTape ? 1 : 0)
                + (cluster.Plan.App.HasBank ? 1 : 0) + (cluster.Plan.App.HasTally ? 1 : 0) + (node.Build.HasReturns ? 1 : 0)
                + (cluster.Plan.Setup.HasFlag(Setup.OneCall) ? StartupCode.Streams : 0)
                + tenants.Count(t => t.Nodes.Contains(new NodeId(node.Id)));
            foreach (StreamStatus status in streams)
            {
                IEnumerable<NodeId> voters = tenants.FirstOrDefault(t => t.Id == status.Stream)?.Nodes ?? all;
                bool isWell = status.Health == StreamHealth.Healthy || (status.Health == StreamHealth.Degraded && outbox.IsAway)
                    || (Callers.NamesFailedTimers(status.HealthReason) && cluster.Incidents.HasBadTimers(status.Name))
                    || (Callers.IsOnlyBlocked(status) && cluster.Nodes.Any(other => other.Build != node.Build));
                if (!isWell || !status.IsReady || status.Membership.Members.Length != voters.Count()
                    || !voters.All(status.Membership.IsVoter))
                {
                    return $"{status.Name} on {node} is {status.Health} ({status.HealthReason ?? status.FailureReason}) with "
                        + $"{status.Membership}, and belongs on {string.Join(", ", voters)}";
                }
            }

            HealthReport health = await node.CallAsync(_ => node.Get<HealthCheckService>().CheckHealthAsync());
            StreamId[] stray =
            [
                .. node.Disk.Events.Where(e => e.Value.Count > 0).Select(e => e.Key)
                    .Concat(node.Disk.StateFolders.Select(folder => Path.GetFileName(folder)))
                    .Concat(SnapshotOwnersOn(node.Disk.Drive))
                    .Select(PersistenceIds.StreamOf)
                    .Except(streams.Select(s => s.Stream)),
            ];
            if (streams.Length != expected || stray.Length > 0 || health.Status == HealthStatus.Unhealthy)
            {
                return $"{node} runs {streams.Length} of {expected} streams, has stray data of [{string.Join(", ", stray)}], and says: "
                    + string.Join("; ", health.Entries.Values.Select(e => e.Description));
            }
        }

        return null;
    }

    /// <summary>The names of the folders that have snapshot files. Each begins with its persistence ID.</summary>
    private static IEnumerable<string> SnapshotOwnersOn(Drive? drive) =>
        drive is not null && new DirectoryInfo(Path.Combine(drive.Folder, "snapshots")) is { Exists: true } root
            ? root.GetDirectories("raft-stream-*").Where(folder => folder.GetFiles("0*.snap").Length > 0).Select(folder => folder.Name)
            : [];

    /// <summary>Through any node, also one without a replica of the stream.</summary>
    private Task WatchAsync() => Cluster.RetryAsync("a stream cannot be watched", async () =>
    {
        StreamModel[] streams = [.. cluster.Model.Streams];
        StreamModel model = streams[cluster.Random.Next(streams.Length)];
        IAppStream stream = await cluster.AnyNode().Client.FindAsync(model.Name) ?? throw new ViolationException("lost tenant", model.Name);
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(30));
        Task<(int Before, Booked Next)> watch = stream.WatchAsync(limit.Token);
        await EventLoop.DelayAsync(0.2);
        await clients.WriteAsync(model.Name);
        (int before, Booked next) = await watch;
        model.VerifyNextEvent(before, next);
    });

    /// <summary>Returns the commands whose timers are still pending.</summary>
    private async Task<Booking[]> VerifyStreamsAsync()
    {
        await Cluster.RetryAsync("no list of tenants", async () => cluster.Model.VerifyTenants(await cluster.AnyNode().Client.ListAsync()));
        return [.. (await Task.WhenAll(cluster.Model.Streams.Select(VerifyAsync))).SelectMany(pending => pending)];
    }

    private async Task<Booking[]> VerifyAsync(StreamModel model)
    {
        await Cluster.RetryAsync("a stream answers no query", async () =>
        {
            IAppStream stream =
                await cluster.AnyNode().Client.FindAsync(model.Name) ?? throw new ViolationException("lost tenant", model.Name);
            int least = model.MinCount;
            model.Verify(await stream.QueryAsync(new Entries()), least);
        });
        return Timetable.Verify(model.Verified.Select((number, i) => cluster.Bookings.At(number, i + 1)), cluster.ThrownByBrokenBuild);
    }

    /// <summary>Timers fire on time although no request wakes their stream, and soon after a restart or a blackout.</summary>
    private async Task AwaitTimersAsync()
    {
        await (cluster.Random.Next(2) == 0 ? clients.SetLongTimerAsync(cluster.AnyStream()) : Task.CompletedTask);
        await Task.WhenAll(cluster.Model.Streams.Select(stream => clients.WriteAsync(stream.Name, CommandKind.Remind)));
        Booking[] pending = await VerifyStreamsAsync();
        int outage = cluster.Random.Next(cluster.Plan.IsSharded ? 4 : 6);
        Blackout blackout = new(cluster, clients);
        Task outageEnded = outage switch
        {
            < 2 => Task.CompletedTask,
            2 => RestartAsync([await cluster.MemberAsync(IAppClient.Orders, 0)]),
            3 => RestartAsync([.. cluster.Nodes]),
            _ => blackout.InjectAsync(isTotal: cluster.Random.Next(3) > 0),
        };
        await Task.WhenAll(pending.Select(set => AwaitTimerAsync(set, outageEnded, seconds: outage < 2 ? 1 : 10)));
        await outageEnded;
        await blackout.Waiters;
        await VerifyStreamsAsync();

        static Task RestartAsync(ServiceNode[] nodes) => Task.WhenAll(nodes.Select(node => node.RestartAsync(kill: true)));
    }

    /// <summary>It must fire within so many seconds after it is due and the outage has ended.</summary>
    private async Task AwaitTimerAsync(Booking set, Task outageEnded, double seconds)
    {
        await Task.WhenAll(outageEnded, EventLoop.DelayAsync(Math.Max(0, (set.Timer!.Value.Due - set.Now).TotalSeconds)));
        for (double left = seconds; cluster.Bookings.Of(-set.Number) is null; left -= 0.25)
        {
            ViolationException.ThrowUnless(left > 0, "a timer does not fire", set.ToString);
            await EventLoop.DelayAsync(0.25);
        }
    }

    private async Task TakeLockAsync()
    {
        ServiceNode node = cluster.AnyNode();
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(30));
        try
        {
            await using RaftLock held = await node.Get<RaftLocks>().AcquireAsync(Rivals.Name, limit.Token);
            cluster.Resource.Lock(held.FencingToken);
        }
        catch (Exception e) when (e is not ViolationException && node.IsGoingDown)
        {
            cluster.Trace.Note($"  {node} gets no lock: {e.Message}");
        }
        catch (OperationCanceledException)
        {
            throw new ViolationException("no lock", $"{node} got none in 30 s");
        }
    }
}
