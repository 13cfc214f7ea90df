using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The procedures of VERSIONING. A deployment stays unfinished while others run, until it is finished or rolled back.</summary>
internal sealed class Deployments(Cluster cluster, Tool tool, Clients clients, Inspector inspector)
{
    private Build? _candidate;
    private bool _isRolling;

    public Build Finalized
    {
        get;
        private set => (field, cluster.IsOnDisk) = (value, cluster.Plan.IsOnDisk || value.MovesAfter is not null);
    } = new(HasNewTypes: false, Version: FirstVersion(cluster));

    public bool IsUnfinished => _candidate is not null;

    /// <summary>A state that writes its snapshots itself takes none while a deployment is unfinished.</summary>
    public bool MayDeferSnapshots =>
        cluster.Plan.App.State == StateKind.Streamed && (IsUnfinished || cluster.Plan.Has(Disturbance.Rollout));

    /// <summary>The declared stream or a tenant.</summary>
    public static bool IsLedger(StreamStatus status) =>
        status.Name is IAppClient.Orders || IAppClient.IsTenant(status.Name!);

    /// <summary>One of the three kinds of ordinary deployment.</summary>
    public static Procedure KindOf(int pick) => Procedure.Deploy + (pick % 3);

    /// <summary>A node that joins must not be the only one with the previous build: the others may have finalized without it.</summary>
    public Build ForNodeBeside(IEnumerable<ServiceNode> others) =>
        _candidate is { } next && (_isRolling || others.All(n => n.Build == next)) ? next : Finalized;

    public void OnRestored(Build build) => (Finalized, _candidate) = (build, null);

    /// <summary>Upgrades some of the nodes that have the previous build, or from 60 on all of them.</summary>
    public async Task DeployAsync(Procedure kind, int pick)
    {
        _candidate ??= kind switch
        {
            Procedure.DeployTypesOnly when !Finalized.HasNewTypes => Finalized with { HasNewTypes = true },
            Procedure.DeployLogicOnly => Finalized with { Version = Finalized.Version + 1 },

            // A later build may bring the move together with the next change of the schema.
            Procedure.DeployMove when !cluster.IsOnDisk =>
                Finalized with { HasNewTypes = true, Version = Finalized.Version + cluster.OneOf(1, 2, 2, 2), MovesAfter = Finalized.Version },
            _ => Finalized with { HasNewTypes = true, Version = Finalized.Version + 1 },
        };
        ServiceNode[] old = [.. cluster.Nodes.Where(n => n.Build != _candidate)];
        _isRolling = true;
        await RollAsync(old.Take(pick >= 60 ? old.Length : 1 + (pick % cluster.Nodes.Count)), _candidate);
        _isRolling = false;
        if (cluster.Random.Next(3) > 0 && cluster.Nodes.Exists(node => node.Build != _candidate))
        {
            await LeadWithAsync(old[0]);
        }
    }

    /// <summary>Begins a deployment, unless one is unfinished. Its build then writes commands, a timer, snapshots and a backup.</summary>
    public async Task PrepareRollBackAsync(int pick)
    {
        if (!IsUnfinished && (cluster.Plan.IsManual || cluster.Nodes.Count > 1))
        {
            await DeployAsync(KindOf(pick / 2), cluster.Plan.IsManual ? 60 : cluster.Nodes.Count - 2);
        }

        await clients.SetLongTimerAsync(IAppClient.Orders);
        await SnapshotAsync();
        await new MemberBackups(cluster).CheckAsync(cluster.Nodes[0], RaftStreamOptions.IdOf(IAppClient.Orders));
    }

    public async Task FinishAsync()
    {
        await DeployAsync(Procedure.Deploy, cluster.Nodes.Count - 1);
        if (cluster.Plan.IsManual)
        {
            await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
            await tool.DoAsync($"finalize --node {cluster.Nodes[0].Address}");
            await AwaitFinalizationAsync();
        }
    }

    /// <summary>All nodes at once, as an operator does who is in a hurry, or one after the other.</summary>
    public async Task RollBackAsync(int pick)
    {
        ServiceNode[] upgraded = [.. cluster.Nodes.Where(n => n.Build != Finalized)];
        await (pick % 2 == 0
            ? Task.WhenAll(upgraded.Select(n => n.RestartAsync(kill: false, next: Finalized)))
            : RollAsync(upgraded, Finalized));
        _candidate = null;
    }

    /// <summary>A higher version that fails on every command reaches all nodes before anybody notices.</summary>
    public async Task DeployBrokenAsync()
    {
        await RollBackAsync(1);
        Build broken = Finalized with
        {
            Version = Finalized.Version + 1,
            IsBroken = true,
            OnThrow = number => cluster.ThrownByBrokenBuild.Add(number),
        };
        foreach (ServiceNode node in cluster.Nodes)
        {
            await node.RestartAsync(kill: false, next: broken);
            if (cluster.Nodes.Count == 1)
            {
                // A build that has had no command to fail on is finalized within a moment.
                await new BadCommands(cluster, clients).TryAsync(IAppClient.Orders, isTimer: false);
            }

            if (node == cluster.Nodes[0])
            {
                await Cluster.UntilAsync(
                    "the broken build does not fail", async () => (await node.StatusAsync()).Any(ShowsFailure) ? null : $"{node}");
            }
        }

        await EventLoop.DelayAsync(15);

        // Members that have stopped throw no more. After half a minute without an exception, only their state prevents the finalization.
        bool hasStopped = false;
        await Cluster.TryAsync(async () =>
            hasStopped = (await cluster.MembersAsync(IAppClient.Orders)).All(member => member.Status.Health == StreamHealth.Failed));
        await EventLoop.DelayAsync(hasStopped && !cluster.IsOnDisk ? 25 : 0);
        await RollBackAsync(0);

        // A single node with no entries to replay skips every command, because no other member applies it.
        bool ShowsFailure(StreamStatus status) => status.Name == IAppClient.Orders && (status.Health == StreamHealth.Failed
            || (cluster.Nodes.Count == 1 && status.FinalizationWaitsFor?.Contains("none has succeeded", StringComparison.Ordinal) == true));
    }

    public async Task SnapshotAsync()
    {
        // It may be refused during a deployment, when the previous build could not load it.
        foreach (ServiceNode node in cluster.Nodes)
        {
            await tool.RunAsync(["snapshot", "--node", node.Address, "--stream", IAppClient.Orders]);
            await Cluster.TryAsync(() => Chores.OnStreamsAsync(node, node.Streams.Streams, stream => stream.TakeSnapshotAsync()));
        }
    }

    /// <summary>After every procedure, since removing the last old node completes a deployment too.</summary>
    public async Task CheckAsync()
    {
        if (!cluster.Plan.IsManual && _candidate is not null && cluster.Nodes.All(n => n.Build == _candidate))
        {
            await AwaitFinalizationAsync();
        }

        await CheckNewTypesAsync();
        await Cluster.UntilAsync("wrong state of the deployment", async () =>
        {
            foreach (ServiceNode node in cluster.Nodes)
            {
                foreach (StreamStatus status in (await node.StatusAsync()).Where(IsLedger))
                {
                    if (status.EffectiveVersion != Finalized.Version)
                    {
                        return $"{status.Name} on {node} has {status.EffectiveVersion}, and the cluster {Finalized.Version}";
                    }

                    if (status.IsRollbackPossible != (node.Build != Finalized))
                    {
                        return $"{status.Name} on {node} ({node.Build}) says that a rollback is possible: {status.IsRollbackPossible}";
                    }
                }
            }

            return null;
        });
    }

    public Task CheckNewTypesAsync() => _candidate is { HasNewTypes: true } && !Finalized.HasNewTypes
        ? Task.WhenAll(cluster.Model.Streams.Select(stream => CheckNewTypesAsync(stream.Name)))
        : Task.CompletedTask;

    /// <summary>
    /// A state without snapshots mostly starts with a version. Its recorded build then looks like one on disk, so only its commands show
    /// that the log was written for a state in memory.
    /// </summary>
    private static int FirstVersion(Cluster cluster) => cluster.Plan switch
    {
        { IsOnDisk: true } => 1,
        var plan when !plan.Setup.HasFlag(Setup.Brief) => 0,
        { App.State: StateKind.Bare } => cluster.OneOf(0, 1, 1, 1),
        _ => cluster.OneOf(0, 1),
    };

    /// <summary>The new build has a command taken without its new property. It has the new event if that build leads.</summary>
    private Task CheckNewTypesAsync(string name) => Cluster.UntilAsync("new property or event", async () =>
    {
        if (cluster.Nodes.Where(n => n.Build == _candidate && n is { IsRunning: true, Joins: false }).ToArray() is not [_, ..] upgraded)
        {
            return null;
        }

        ServiceNode node = upgraded[cluster.Random.Next(upgraded.Length)];
        (ServiceNode Node, StreamStatus Status)[] members = await cluster.MembersAsync(IAppClient.FullNameOf(name));
        if (members.Where(member => member.Status.Role == Role.Leader).ToArray() is not [var leader])
        {
            return $"{name} has no leader";
        }

        long number = clients.NextNumber();
        await clients.CallOnceAsync(node, name, CommandKind.Plain, number);

        // A node without a replica may be served by a member of the previous build.
        ServiceNode reader = members.All(m => m.Node.Build == _candidate) || members.Any(m => m.Node == node) ? node : leader.Node;
        IReadOnlyList<IRaftEvent> events =
            await reader.CallAsync(async client => await (await client.FindAsync(name))!.EventsOfAsync(number, leader.Status.AppliedIndex));
        IRaftEvent[] expected = leader.Node.Build == _candidate ? [new Signed<Second.Clerk>(null)] : [];
        return events.Skip(1).SequenceEqual(expected) ? null : $"{number} of {name} has {string.Join(", ", events)} through {reader}";
    });

    /// <summary>A node that restarts in order gives up its leaderships, so the new build would seldom lead beside the old one.</summary>
    private async Task LeadWithAsync(ServiceNode upgraded)
    {
        await Chores.MoveLeadersAsync(cluster, upgraded);
        await EventLoop.DelayAsync(3);
    }

    private async Task AwaitFinalizationAsync()
    {
        (Finalized, _candidate) = (_candidate!, null);
        await Task.WhenAll(cluster.Model.Streams.Select(s => clients.WriteAsync(s.Name, CommandKind.NewProperty)));
    }

    private async Task RollAsync(IEnumerable<ServiceNode> nodes, Build build)
    {
        foreach (ServiceNode node in nodes.ToList())
        {
            await node.RestartAsync(kill: false, next: build);
            await EventLoop.DelayAsync(3);
        }
    }
}
