using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The procedures of MEMBERSHIP and CATALOG.</summary>
internal sealed class NodeChanges(Cluster cluster, Tool tool, Deployments deployments, Clients clients, Inspector inspector)
{
    private const int MaxNodes = 5;

    private readonly Advice _advice = new(cluster);

    private string Any => cluster.Nodes.First(n => !n.Joins).Address;

    public async Task GrowToAsync(int size)
    {
        while (cluster.Nodes.Count < Math.Min(size, MaxNodes))
        {
            await AddAsync(cluster.NewNode(cluster.NextId, deployments.ForNodeBeside(cluster.Nodes)));
        }
    }

    public async Task DrainAsync(int pick)
    {
        await GrowAndSettleAsync(4);
        ServiceNode old = await TakeOutAsync(pick);
        await tool.DoAsync($"nodes drain --node {Any} --id {old.Id}");
        await old.StopAsync(kill: false);
    }

    public async Task ReplaceAsync(int pick)
    {
        await GrowAndSettleAsync(3);
        ServiceNode old = await TakeOutAsync(pick);
        ServiceNode successor = cluster.NewNode(cluster.NextId, deployments.ForNodeBeside(cluster.Nodes));
        await JoinAsync(successor, $"nodes replace --node {Any} --id {old.Id} --with {successor.Id} --address {successor.Address}");
        await old.StopAsync(kill: false);
    }

    public async Task MoveAsync(int pick)
    {
        await GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        await node.StopAsync(kill: false);
        node.Address = cluster.NewAddress();
        await node.StartAsync();
        string other = cluster.Nodes.First(n => n != node).Address;
        await tool.DoAsync($"members add --node {other} --all-streams --id {node.Id} --address {node.Address}");
    }

    public async Task LoseDiskAsync(int pick)
    {
        await GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        await node.StopAsync(kill: true);
        if (pick / 60 == 1 && !cluster.Plan.HealsEmptyDisks)
        {
            // Its supervisor restarts it before the operator notices.
            node.Disk = new MemoryDisk();
            await node.StartAsync();
            await EventLoop.DelayAsync(5);
        }

        await ReplaceDiskAsync(node);
    }

    /// <summary>The node leaves all streams, and joins them again with an empty disk.</summary>
    public async Task ReplaceDiskAsync(ServiceNode node)
    {
        cluster.Nodes.Remove(node);
        Tool.Result result;
        string command;
        do
        {
            // A command that has stopped a stream cannot be skipped while the node is a member. So it leaves that stream first.
            string ofStoppedStream = cluster.Incidents.MayNeedSkip ? "|members remove .*--stream" : "";
            command = (await _advice.AskAsync($"members remove .*--all-streams|nodes drain{ofStoppedStream}", [node]))!;

            // While a fault keeps the tenants from reporting, the advice cannot know that a drain would leave too few nodes.
            bool mayBeMisled = cluster.Turmoil is { IsCompleted: false };
            result = await tool.DoAsync(
                command,
                isDone: refusal => Task.FromResult(mayBeMisled && refusal.Output.Contains("would remain", StringComparison.Ordinal)));
        }
        while (result.ExitCode != 0 || command.Contains("--stream ", StringComparison.Ordinal));
        await node.StopAsync(kill: false);
        await AddAsync(cluster.NewNode(node.Id, deployments.ForNodeBeside(cluster.Nodes), node.Address));
    }

    /// <summary>A node restarts on an empty disk. The operator does nothing about it.</summary>
    public async Task HealDiskAsync(int pick)
    {
        await GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        await node.RestartAsync(kill: true, whileDown: () => node.Disk = new MemoryDisk());
        await GrowAndSettleAsync(3);
    }

    /// <summary>A voter of any stream but a tenant is a learner for a while.</summary>
    public async Task DemoteAsync(int pick)
    {
        await GrowAndSettleAsync(3);
        NodeId member = new(cluster.Nodes[pick % cluster.Nodes.Count].Id);
        (StreamId stream, string name) = cluster.OneOf([.. cluster.AnyNode().Streams.Links
            .Select(link => (link.Id, Name: link.Definition.Name!)).Where(one => !IAppClient.IsTenant(one.Name))
            .OrderBy(one => one.Id)]);
        await Cluster.TryAsync(() => LoseChangeAsync(name, member));
        foreach (MemberKind kind in (MemberKind[])[MemberKind.Learner, MemberKind.Voter])
        {
            await Cluster.UntilAsync("a member cannot be changed", async () =>
            {
                ServiceNode node = cluster.AnyNode();
                Task snapshots = Task.WhenAll(cluster.Running.Select(other => SnapshotSoonAsync(other, stream)));
                MembershipAnswer answer = await node.CallAsync(_ => node.Streams.GetStream(stream).ChangeMemberAsync(member, kind));
                await snapshots;
                return answer is MembershipCommitted ? null : $"{answer}";
            });

            // The change is often in the log between a snapshot's entry and its completion. A restart must find it there.
            await cluster.OneOf([.. cluster.Nodes]).RestartAsync(kill: true);
            await AwaitAgreementAsync(name);
            await EventLoop.DelayAsync(cluster.UpTo(5));
        }
    }

    public async Task LoseTwoAsync(int pick)
    {
        await GrowAndSettleAsync(5);

        // Once every replica has every write, the recoveries below lose nothing.
        await clients.PauseAsync();
        await EventLoop.DelayAsync(10);
        ServiceNode[] dead = await ChooseTwoAsync(shareTenant: pick % 4 > 0);
        await Task.WhenAll(dead.Select(node => node.StopAsync(kill: true)));
        cluster.Nodes.RemoveAll(dead.Contains);
        clients.Resume();
        await EventLoop.DelayAsync(5);
        Tool.Result first = await tool.RunAsync($"nodes drain --node {Any} --id {dead[0].Id}".Split(' '));
        bool namesOther = first.Output.Contains($"--id {dead[1].Id}", StringComparison.Ordinal);
        ViolationException.ThrowUnless(
            tool.MayFail || first.ExitCode == 0 || (namesOther && first.Duration.TotalSeconds < 100),
            "a drain neither finishes nor names the other dead node",
            () => first.Output);

        // The drain succeeds if the two share no tenant.
        List<ServiceNode> undrained = [.. dead.Skip(first.ExitCode == 0 ? 1 : 0)];
        while (undrained.Count > 0)
        {
            string command = (await _advice.AskAsync("nodes recover|nodes drain", dead))!;
            await tool.DoAsync(command, confirms: true);
            undrained.RemoveAll(node => command.StartsWith("nodes drain", StringComparison.Ordinal)
                && command.EndsWith($"--id {node.Id}", StringComparison.Ordinal));
        }
    }

    /// <summary>A command that is interrupted is not repeated: the next advice covers what it has left.</summary>
    public async Task RecoverAsync(ServiceNode survivor, ServiceNode[] dead)
    {
        for (int round = 0; await _advice.AskAsync("nodes recover", dead, HasRecoveredAsync) is { } command; round++)
        {
            // It exits with 1 if a tenant had no replica on the survivor.
            await tool.RunConfirmedAsync(command.Split(' '));
            ViolationException.ThrowUnless(round < 3 || tool.MayFail, "wrong advice", () => $"{command} does not help");
        }

        async Task<bool> HasRecoveredAsync()
        {
            bool isAlone = false;
            await Cluster.TryAsync(async () => isAlone = await survivor.StatusAsync() is var all
                && all.Any(status => status is { Name: IAppClient.Catalog, IsReady: true })
                && all.All(status => status.Membership.Members.Length <= 1));
            return isAlone;
        }
    }

    public async Task GrowAndSettleAsync(int size)
    {
        await GrowToAsync(size);
        await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
    }

    /// <summary>A leader that is cut off appends the change. Its successor replaces that entry, and then all must agree again.</summary>
    private async Task LoseChangeAsync(string name, NodeId member)
    {
        ServiceNode leader = (await cluster.MembersAsync(name)).MaxBy(one => one.Status.Role == Role.Leader).Node;
        Task change = Chores.OnMemberAsync(leader, name, own => own.ChangeMemberAsync(member, MemberKind.Learner));
        await Task.WhenAll(
            cluster.Running.Where(other => other != leader).Select(other => leader.CutOffFromAsync(other, seconds: 4)).Append(change));
        await AwaitAgreementAsync(name);
    }

    private Task AwaitAgreementAsync(string name) => Cluster.UntilAsync("members disagree on the membership", async () =>
        (await cluster.MembersAsync(name)).Select(one => $"{one.Status.Membership}").Distinct().ToArray() is [_, _, ..] views
            ? string.Join(" and ", views)
            : null);

    private async Task SnapshotSoonAsync(ServiceNode node, StreamId stream)
    {
        await EventLoop.DelayAsync(cluster.UpTo(0.004));
        await Cluster.TryAsync(() => Chores.OnStreamsAsync(node, [stream], member => member.TakeSnapshotAsync()));
    }

    /// <summary>Two nodes that share a tenant are a majority of it.</summary>
    private async Task<ServiceNode[]> ChooseTwoAsync(bool shareTenant)
    {
        Tenant[] tenants = await cluster.ListTenantsAsync();
        IReadOnlyList<NodeId> holders = shareTenant && tenants is [_, ..] ? cluster.OneOf(tenants).Nodes : [];
        return [.. cluster.Shuffled(cluster.Nodes).OrderBy(node => !holders.Contains(new NodeId(node.Id))).Take(2)];
    }

    /// <summary>Takes a node off the operator's list. From 60 on, the pick also says that the node is dead.</summary>
    private async Task<ServiceNode> TakeOutAsync(int pick)
    {
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        if (pick >= 60)
        {
            await node.StopAsync(kill: true);
        }

        cluster.Nodes.Remove(node);
        return node;
    }

    private Task AddAsync(ServiceNode node) =>
        JoinAsync(node, $"members add --node {Any} --all-streams --id {node.Id} --address {node.Address}");

    private async Task JoinAsync(ServiceNode node, string command)
    {
        node.Joins = true;
        cluster.Nodes.Add(node);
        await node.StartAsync();
        await tool.DoAsync(command);
        node.Joins = false;
    }
}
