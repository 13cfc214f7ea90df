using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The procedures for the worst day: backup and restore, forced recovery, skip and rebuild.</summary>
internal sealed partial class Repairs(
    Cluster cluster, Tool tool, Deployments deployments, NodeChanges nodes, Clients clients, Outbox outbox, Inspector inspector,
    BadCommands bad)
{
    private readonly Advice _advice = new(cluster);
    private readonly List<Backup> _backups = [];
    private readonly List<Backup> _ofStep = [];

    public bool HasBackup => _backups.Count > 0;

    public Task BackUpAsync(int pick) => BackUpAsync(cluster.Nodes[pick % cluster.Nodes.Count], words => tool.DoAsync(words));

    /// <summary>If the tool reports a success, a later step may restore the file.</summary>
    public async Task BackUpAsync(ServiceNode node, Func<string, Task<Tool.Result>> run)
    {
        Backup backup = new(cluster.NewFile("backup"), cluster.Model.Copy(), deployments.Finalized, cluster.History, default);
        if (await run($"backup --node {node.Address} --all-streams --out {backup.File}") is { ExitCode: 0 } result)
        {
            await tool.DoAsync($"backup --verify {backup.File}");
            await VerifyDamagedCopyAsync(backup.File);
            long last = result.Output.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!)
                .Single(line => (string?)line["stream"] == IAppClient.Orders)["last_index"]!.GetValue<long>();
            _ofStep.Add(backup with { LastOrder = new LogIndex(last) });
        }
    }

    /// <summary>Only now is it known which tenants a backup may hold. Its build is uncertain if the step has finalized one.</summary>
    public void OnStepEnded()
    {
        _backups.AddRange(_ofStep.Where(backup => backup.Build == deployments.Finalized && backup.History == cluster.History)
            .Select(backup => backup with { Model = backup.Model.Permitting(cluster.Model) }));
        _ofStep.Clear();
    }

    /// <summary>Restores any backup, with the build that was finalized then, on the same or other ids and addresses.</summary>
    public async Task RestoreAsync(int pick)
    {
        Backup backup = _backups[^(1 + (pick / 8 % _backups.Count))];
        await Task.WhenAll(cluster.Nodes.ToArray().Select(n => n.StopAsync(kill: true)));
        await clients.PauseAsync();
        if (cluster.Turmoil is null)
        {
            Tool.Result overwriting =
                await tool.RunAsync(["restore", "--from", backup.File, "--as", "production"], offline: cluster.Nodes[0]);
            ViolationException.ThrowUnless(overwriting.ExitCode != 0, "a restore overwrites data", () => overwriting.Output);
        }

        cluster.ReplaceNodes(pick, backup.Build);
        outbox.OnNewHistory(backup.History == cluster.History ? backup.LastOrder : LogIndex.Zero, clients.Last);
        cluster.BeginHistory(backup.Model.Copy());
        deployments.OnRestored(backup.Build);
        foreach (ServiceNode node in cluster.Nodes)
        {
            await tool.DoAsync(
                $"restore --from {backup.File} --label {cluster.History} --as production",
                offline: node,
                isDone: result => Task.FromResult(result.Output.Contains("is not empty", StringComparison.Ordinal)));
        }

        await Task.WhenAll(cluster.Nodes.Select(n => n.StartAsync()));
    }

    /// <summary>One node is cut off, the others elect new leaders and take more writes, and are then lost.</summary>
    public async Task RecoverAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        await clients.PauseAsync();
        ServiceNode survivor = cluster.Nodes[pick % cluster.Nodes.Count];
        ServiceModel before = cluster.Model.Copy();
        await EventLoop.DelayAsync(10);
        await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
        StreamStatus[] held = await survivor.StatusAsync();
        survivor.IsIsolated = true;
        clients.Resume();
        cluster.Nodes.Remove(survivor);
        await Task.WhenAll(cluster.Nodes.Select(n => n.RestartAsync(kill: true)));
        await EventLoop.DelayAsync(10);
        await inspector.UseAsync();
        await Task.WhenAll(cluster.Nodes.Select(n => n.StopAsync(kill: true)));
        await clients.PauseAsync();
        ServiceNode[] dead = [.. cluster.Nodes];
        cluster.Nodes.Clear();
        cluster.Nodes.Add(survivor);
        survivor.IsIsolated = false;
        outbox.OnNewHistory(held.Single(s => s.Name == IAppClient.Orders).CommitIndex, clients.Last);
        cluster.BeginHistory(before.Permitting(cluster.Model));
        await nodes.RecoverAsync(survivor, dead);
        foreach (string lost in cluster.Model.Tenants.Select(t => t.Name).Except(held.Select(s => s.Name!.Split('/')[^1])).ToList())
        {
            cluster.Model.Changing(lost);
            await Cluster.RetryAsync("a tenant cannot be deleted", () => survivor.Client.DeleteAsync(lost, isForced: true));
            cluster.Model.Deleted(lost);
        }

        await (cluster.Plan.IsSharded ? Task.CompletedTask : ReturnBrieflyAsync(cluster.OneOf(dead)));
        await (cluster.Plan.IsSharded ? survivor.RestartAsync(kill: true) : Task.CompletedTask);
    }

    /// <summary>Five timers that stop every member, in the declared stream or a tenant. One decision must do.</summary>
    public async Task SkipAsync(int pick)
    {
        string name = pick % 2 == 0 ? IAppClient.Orders : cluster.Model.Streams.Last().Name;
        string stream = IAppClient.FullNameOf(name);

        // If the answer is lost, the timers may stop the stream before the repetition, which then has to wait for the skip.
        Task planting = clients.WriteAsync(name, CommandKind.PlantBugs);
        await Task.WhenAny(planting, EventLoop.DelayAsync(30));
        await EventLoop.DelayAsync(10);
        await SkipFailedAsync(stream, " --all");

        // The leader tries only the entries that it has in memory, and says so.
        if (cluster.Plan.Setup.HasFlag(Setup.Tiny) && tool.Preview.Contains("could not be tried", StringComparison.Ordinal))
        {
            await EventLoop.DelayAsync(10);
            while ((await cluster.MembersAsync(stream)).Any(m => m.Status.Health == StreamHealth.Failed))
            {
                await SkipFailedAsync(stream, options: "");
                await EventLoop.DelayAsync(10);
            }
        }

        await planting;
    }

    /// <summary>A restore to a moment before those timers have fired brings them back. Any that it has skipped must stay so.</summary>
    /// <param name="stream">The full name of a restored stream.</param>
    /// <param name="restored">Its last restored entry.</param>
    public async Task SkipAgainAsync(string stream, long restored)
    {
        while (await FailedEntryAsync() is { } index)
        {
            ViolationException.ThrowUnless(index > restored, "a skipped command is restored", () => $"entry {index} of {stream}");
            await SkipFailedAsync(stream, " --all");
            await EventLoop.DelayAsync(10);
        }

        async Task<long?> FailedEntryAsync()
        {
            Match? found = null;
            await Cluster.TryAsync(async () => found = (await cluster.MembersAsync(stream))
                .Select(m => FailedEntry().Match(m.Status.FailureReason ?? "")).FirstOrDefault(match => match.Success));
            return found is null ? null : long.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture);
        }
    }

    /// <summary>The leader dies while a bad command is decided. If the members stop, the operator must be able to skip it.</summary>
    public async Task CrashOnThrowAsync(int pick)
    {
        await nodes.GrowAndSettleAsync(3);
        string name = pick % 2 == 0 ? IAppClient.Orders : cluster.Model.Streams.Last().Name;
        string stream = IAppClient.FullNameOf(name);
        ServiceNode leader = (await cluster.MembersAsync(stream)).MaxBy(m => m.Status.Role == Role.Leader).Node;
        Task sending = bad.TryAsync(name, isTimer: false);
        await EventLoop.DelayAsync(0.001 * (pick / 2 % 15));
        await leader.RestartAsync(kill: true, downSeconds: pick >= 60 ? 5 : 0.2);
        await sending;
    }

    /// <summary>
    /// Damages the state of a member that is alone on its platform. No fault may happen until that is noticed, or a snapshot could
    /// spread it.
    /// </summary>
    public async Task DamageAsync(int pick)
    {
        // A deployment that changes the shape of the state suspends the comparison.
        await deployments.RollBackAsync(1);
        await nodes.GrowAndSettleAsync(3);
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        node.Platform = $"platform {node.Id}";
        await node.RestartAsync(kill: false);
        await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
        await clients.WriteAsync(IAppClient.Orders, before: node.Get<MemoryFault>().Arm);
        await Cluster.UntilAsync("a divergence is not noticed", async () =>
            (await node.StatusAsync()).Any(s => s.Health == StreamHealth.Diverged) ? null : $"{node}");
    }

    public async Task RebuildAsync(int pick)
    {
        ServiceNode node = cluster.Nodes[pick % cluster.Nodes.Count];
        if (await _advice.AskAsync("rebuild", [], IsRepairedAsync) is { } command)
        {
            await tool.DoAsync(command, isDone: LeadsAgainAsync);
        }

        // A restart repairs a state that was damaged in memory.
        async Task<bool> IsRepairedAsync()
        {
            bool serves = false;
            await Cluster.TryAsync(async () => serves = (await node.StatusAsync())
                .Any(status => status is { Name: IAppClient.Orders, IsReady: true }));
            return serves;
        }

        // The answer to a rebuild may be lost. If the member has been elected since, it refuses another one.
        async Task<bool> LeadsAgainAsync(Tool.Result result)
        {
            bool leads = false;
            if (cluster.Turmoil!.IsCompleted && result.Output.Contains("another member must lead", StringComparison.Ordinal))
            {
                await Cluster.TryAsync(async () => leads = (await node.StatusAsync())
                    .Any(status => status is { Name: IAppClient.Orders, Role: Role.Leader, IsReady: true }));
            }

            return leads;
        }
    }

    /// <summary>Changes a column that the model does not know, in the declared stream or a tenant. The members must still agree.</summary>
    public async Task CorrectAsync(int pick)
    {
        string name = pick % 2 == 0 ? IAppClient.Orders : cluster.Model.Streams.Last().Name;
        await clients.WriteAsync(name);
        string sql = $"sql --node {cluster.Nodes[pick % cluster.Nodes.Count].Address} --stream {IAppClient.FullNameOf(name)} --json";
        string change = cluster.NewFile("change"), query = cluster.NewFile("query");
        File.WriteAllText(change, $"UPDATE entries SET fee1 = {7000 + pick} WHERE place = (SELECT min(place) FROM entries); ANALYZE");
        File.WriteAllText(query, "SELECT fee1 FROM entries ORDER BY place LIMIT 1");
        string before = (await tool.DoAsync($"{sql} --file {query}")).Output;
        string preview = (await tool.RunAsync($"{sql} --file {change}".Split(' '))).Output;
        bool isUnchanged = (await tool.DoAsync($"{sql} --file {query}")).Output.Contains($"{7000 + pick}", StringComparison.Ordinal)
            == before.Contains($"{7000 + pick}", StringComparison.Ordinal);
        ViolationException.ThrowUnless(isUnchanged, "a preview changes data", () => preview);
        await tool.DoAsync($"{sql} --file {change}", confirms: true);
        string found = (await tool.DoAsync($"{sql} --file {query}")).Output;
        ViolationException.ThrowUnless(found.Contains($"{7000 + pick}", StringComparison.Ordinal), "a correction is lost", () => found);
    }

    [GeneratedRegex(@"entr(?:y|ies) (\d+)")]
    private static partial Regex FailedEntry();

    private async Task VerifyDamagedCopyAsync(string file)
    {
        (byte[] bytes, string copy) = (File.ReadAllBytes(file), cluster.NewFile("backup"));
        int at = cluster.Random.Next(bytes.Length);
        bytes[at] ^= 16;
        File.WriteAllBytes(copy, cluster.Random.Next(3) == 0 ? bytes[..at] : bytes);
        int code = await tool.RunOnFilesAsync(["backup", "--verify", copy]);
        ViolationException.ThrowUnless(code != 0, "damage is not found", () => $"at byte {at} of {bytes.Length} of a backup");
    }

    /// <summary>A node that was given up comes back with the lost history. It must not serve, and must not affect the survivor.</summary>
    private async Task ReturnBrieflyAsync(ServiceNode lost)
    {
        await lost.TryStartAsync();
        await EventLoop.DelayAsync(3);
        await Cluster.TryAsync(async () => ViolationException.ThrowUnless(
            !(await lost.StatusAsync()).Any(status => status.IsReady), "a lost history is served", lost.ToString));
        await lost.StopAsync(kill: true);
    }

    private async Task SkipFailedAsync(string stream, string options)
    {
        (ServiceNode Node, StreamStatus Status)[] failed = [];
        await Cluster.UntilAsync("the members do not stop", async () =>
        {
            (ServiceNode Node, StreamStatus Status)[] all = await cluster.MembersAsync(stream);

            // A frozen member is Failed too, but names no entry.
            failed = [.. all.Where(m => FailedEntry().IsMatch(m.Status.FailureReason ?? ""))];
            bool hasStopped = all.All(m => failed.Contains(m) || AwaitsCopy(m.Status.Node));
            return hasStopped && all.Length == all[0].Status.Membership.Members.Length
                ? null
                : string.Join(", ", all.Select(m => m.Status.Health));
        });

        // After a restore, several streams may have stopped.
        for (string command = ""; !command.Contains($"--stream {stream} ", StringComparison.Ordinal);)
        {
            command = (await _advice.AskAsync("skip", []))!;
            string named = command.Split("--stream ")[1].Split(' ')[0];
            await tool.DoAsync(
                $"{command}{options}", confirms: true, isDone: async _ => (await cluster.MembersAsync(named)).Any(m => m.Status.IsReady));
        }

        // A stopped leader cannot copy its state on disk.
        bool AwaitsCopy(NodeId member) => cluster.IsOnDisk
            && failed.SelectMany(m => m.Status.Peers).Any(p => p.Node == member && p.State == nameof(PeerState.InstallingSnapshot));
    }

    private sealed record Backup(string File, ServiceModel Model, Build Build, int History, LogIndex LastOrder);
}
