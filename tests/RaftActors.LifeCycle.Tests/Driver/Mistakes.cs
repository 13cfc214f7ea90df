using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The ordinary mistakes of an application, each with the <see cref="Damage"/> that it may do. An even pick chooses the declared stream,
/// and an odd one a tenant.
/// </summary>
internal sealed partial class Mistakes(Cluster cluster, Tool tool, NodeChanges nodes, Clients clients, BadCommands bad, Callers callers)
{
    /// <summary>Finds, in the reason that a member reports, the index of an entry whose command hangs.</summary>
    public const string HungPattern = @"entry (?<1>\d+) \(Hang\)";

    // Calls time out, and then fail for longer than a healthy node may let them.
    private const double Outage = 20;

    // Leaders that still move after this many are no longer being balanced.
    private const int MaxOutages = 3;

    private static readonly Damage Degrades = new() { Worst = _ => HealthStatus.Degraded };

    private readonly FatalMistakes _fatal = new(cluster, tool, clients, bad, callers);

    /// <summary>One stream is down, and all others serve.</summary>
    public static Damage DamageTo(string name) => new() { MayFail = route => route.Stream == name, Worst = _ => WorstFor(name) };

    /// <summary>Before and after the mistake, all nodes are healthy.</summary>
    public async Task MakeAsync(Procedure mistake, int pick)
    {
        await callers.ReturnBrokerAsync();
        await nodes.GrowAndSettleAsync(3);
        await callers.AwaitHealthAsync();
        await (mistake switch
        {
            Procedure.Throw => ThrowAsync(pick),
            Procedure.SlowQuery => QueryAsync(pick, isEndless: false),
            Procedure.EndlessQuery => QueryAsync(pick, isEndless: true),
            Procedure.HungApply => HangAsync(pick),
            Procedure.HungTenants => HangTenantsAsync(),
            Procedure.FullDisk => FillDisksAsync(pick),
            Procedure.ReaderStops => StopReadersAsync(),
            Procedure.DeadlyCommand => _fatal.CrashAsync(pick),
            Procedure.WrongReplay => _fatal.CountTwiceAsync(pick),
            _ => throw new ArgumentOutOfRangeException(nameof(mistake)),
        });
        await callers.AwaitHealthAsync();
    }

    /// <summary>Bad commands, equal and different ones, through all nodes at once, and bad timers. From 60 on, a member is down.</summary>
    private async Task ThrowAsync(int pick)
    {
        string name = cluster.VictimOf(pick);
        ServiceNode? down = pick >= 60 ? await cluster.MemberAsync(name, pick) : null;
        if (down is not null)
        {
            await down.StopAsync(kill: true);
            await EventLoop.DelayAsync(5);
        }

        await callers.WitnessAsync(down is null ? new Damage() : Degrades, async () =>
        {
            Task timers = bad.SetTimersAsync(cluster.AnyNode(), name);
            long repeated = clients.NextNumber();
            for (int round = 0; round < 12; round++)
            {
                await Task.WhenAll(cluster.Nodes.Where(n => n.IsRunning).Select(n => bad.SendAsync(n, name, round < 6 ? repeated : null)));
                await EventLoop.DelayAsync(1);
            }

            await bad.SendAsync(cluster.AnyNode(), name, kind: CommandKind.EndlessSql);
            await timers;
        });
        await (down?.StartAsync() ?? Task.CompletedTask);
    }

    /// <summary>It must run once, and cost only that member. SQLite interrupts it when its caller goes.</summary>
    private async Task QueryAsync(int pick, bool isEndless)
    {
        string name = cluster.VictimOf(pick);
        ServiceNode caller = await cluster.MemberAsync(name, pick);
        cluster.Nodes.ForEach(node => node.Get<Stalls>().Reports = 0);
        bool hangs = isEndless && !cluster.IsOnDisk;
        Damage damage = new()
        {
            MayFail = route => route.Stream == name && RunsIt(route.Node),
            Worst = node => isEndless && RunsIt(node) ? WorstFor(name) : HealthStatus.Healthy,
            MovesLeader = true,
            RestartHelps = node => hangs && RunsIt(node) && name == IAppClient.Orders,
        };
        await callers.WitnessAsync(damage, async () =>
        {
            await EventLoop.DelayAsync(cluster.Random.NextDouble());
            IAppStream stream = (await caller.Client.FindAsync(name))!;
            StreamModel model = cluster.Model.Of(stream.Id, name);
            (int least, Task<int> report) = (model.MinCount, stream.QueryAsync(new Report(isEndless ? int.MaxValue : 3)));
            await Cluster.InTimeAsync(Task.WhenAny(report), "a report");
            await EventLoop.DelayAsync(hangs && name == IAppClient.Orders ? 35 : 3);
            if (!isEndless)
            {
                model.Read(await report, least);
            }
        });
        int runs = cluster.Nodes.Sum(node => node.Get<Stalls>().Reports);
        ThrowUnless(runs == 1, "a query does not run once", () => $"it has started {runs} times");
        ServiceNode runner = cluster.Nodes.Single(node => RunsIt(node.Id));
        ThrowUnless(hangs || runner.Get<Stalls>().Running == 0, "a query outlives its caller", () => $"on {runner}");
        if (hangs)
        {
            bool isLive = (await Callers.HealthOfAsync(runner)).IsLive;
            ThrowUnless(isLive != damage.RestartHelps(runner.Id), CallerModel.TooGood, () => $"{runner} does not ask for a restart");
            await MustSayAsync([runner], name);
            await runner.RestartAsync(kill: false);
        }

        bool RunsIt(uint id) => cluster.Nodes.Single(node => node.Id == id).Get<Stalls>().Reports > 0;
    }

    /// <summary>The operator skips the entry that the health check names. From 60 on, a restart has been tried first.</summary>
    private async Task HangAsync(int pick)
    {
        string name = cluster.VictimOf(pick);
        ServiceNode member = await cluster.MemberAsync(name, pick);
        Damage damage = DamageTo(name);
        _ = clients.CallOnceAsync(cluster.AnyNode(), name, CommandKind.Hang);
        await callers.WitnessAsync(damage, () => EventLoop.DelayAsync(Outage));
        if (pick >= 60)
        {
            await member.RestartAsync(kill: true);
            await EventLoop.DelayAsync(Outage);
        }

        string reason = (await Callers.HealthOfAsync(member)).Reason;
        Match entry = HungEntry().Match(reason);
        ThrowUnless(entry.Success, CallerModel.TooGood, () => $"{member} does not name the entry and its type: {reason}");
        await callers.WitnessAsync(damage, () => tool.DoAsync(
            $"skip --node {member.Address} --stream {IAppClient.FullNameOf(name)} --index {entry.Groups[1]}", confirms: true));
    }

    /// <summary>Six tenants hang. Another is created meanwhile, and then all seven are deleted.</summary>
    private async Task HangTenantsAsync()
    {
        string[] names = [.. Enumerable.Range(1, 6).Select(n => $"hung{n}")];
        string[] all = [.. names, "newcomer"];
        Array.ForEach(all, cluster.Model.Changing);
        await Task.WhenAll(names.Select(name => cluster.AnyNode().Client.CreateAsync(name)));
        await callers.WitnessAsync(Degrades, async () =>
        {
            _ = Task.WhenAll(names.Select(name => clients.CallOnceAsync(cluster.AnyNode(), name, CommandKind.Hang)));
            await EventLoop.DelayAsync(13);
            await MustSayAsync((await cluster.MembersAsync(IAppClient.FullNameOf(names[0]))).Select(member => member.Node), "hung");
            await cluster.AnyNode().Client.CreateAsync("newcomer");
            await clients.CallOnceAsync(cluster.AnyNode(), "newcomer", CommandKind.Plain);
            await Task.WhenAll(all.Select(name => cluster.AnyNode().Client.DeleteAsync(name, isForced: true)));
            Array.ForEach(all, cluster.Model.Deleted);
        });
    }

    /// <summary>The disk of one member, or from 60 on of every node, is below its floor. With an odd pick it has no space at all.</summary>
    private async Task FillDisksAsync(int pick)
    {
        (bool isEverywhere, bool isExhausted) = (pick >= 60, pick % 2 == 1);
        List<ServiceNode> full = isEverywhere ? cluster.Nodes : [await cluster.MemberAsync(IAppClient.Orders, pick)];
        Damage damage = new()
        {
            MayFail = route => isEverywhere ? route.IsWrite : FallsBehind(route.Node),
            Worst = node => FallsBehind(node) ? HealthStatus.Unhealthy : HealthStatus.Degraded,
        };
        await callers.WitnessAsync(damage, async () =>
        {
            // If all disks were exhausted at once, the node that measures that first would miss the others' last writes.
            full.ForEach(node => node.FreeBytes = 100 << 20);
            await EventLoop.DelayAsync(isEverywhere ? 2 : 0);
            full.ForEach(node => node.FreeBytes = isExhausted ? 0 : node.FreeBytes);
            await EventLoop.DelayAsync(Outage);
            await MustSayAsync(full, "disk");
            if (isEverywhere)
            {
                string name = cluster.VictimOf(pick / 2);
                Exception? e = await Record.ExceptionAsync(() => clients.CallOnceAsync(full[0], name, CommandKind.Plain));
                ProposalAnswer? answer = (e as ProposalFailedException)?.Answer ?? (e as SessionNotOpenedException)?.LastAnswer;
                bool namesCause = answer is ProposalRefused { Code: RefusalCode.DiskFull };
                ThrowUnless(namesCause, "a write is not refused for the full disks", () => e?.Message ?? "it was acknowledged");
            }
        });
        full.ForEach(node => node.FreeBytes = ServiceNode.DiskSize);

        bool FallsBehind(uint node) => isExhausted && !isEverywhere && node == full[0].Id;
    }

    /// <summary>The durable readers fail on every event. No caller notices that, so the health check has to tell.</summary>
    private Task StopReadersAsync() => callers.WitnessAsync(Degrades, async () =>
    {
        cluster.Broker.IsAway = true;

        // A new leader's reader gets its own ten seconds. So the outage goes on if the balancing of the leaders has moved one.
        for (int round = 0; round < MaxOutages; round++)
        {
            Term[] terms = LeadingTermsOfVictims();
            await EventLoop.DelayAsync(Outage);
            if (terms.SequenceEqual(LeadingTermsOfVictims()))
            {
                break;
            }
        }

        await MustSayAsync(
            [await cluster.MemberAsync(cluster.VictimOf(0), 0), await cluster.MemberAsync(cluster.VictimOf(1), 0)], "reader");
        cluster.Broker.IsAway = false;
    });

    /// <summary>For each member of the two streams, the term in which it leads, or zero.</summary>
    private Term[] LeadingTermsOfVictims()
    {
        string[] names = [IAppClient.FullNameOf(cluster.VictimOf(0)), IAppClient.FullNameOf(cluster.VictimOf(1))];
        return
        [
            .. from node in cluster.Running
               from link in node.Streams.Links
               where names.Contains(link.Definition.Name)
               select link.Status.Leading.Current,
        ];
    }

    private static HealthStatus WorstFor(string name) => name == IAppClient.Orders ? HealthStatus.Unhealthy : HealthStatus.Degraded;

    private static Task MustSayAsync(IEnumerable<ServiceNode> nodes, string cause) => Task.WhenAll(nodes.Select(async node =>
    {
        (HealthStatus readiness, _, string reason) = await Callers.HealthOfAsync(node);
        bool saysWhy = readiness != HealthStatus.Healthy && reason.Contains(cause, StringComparison.Ordinal);
        ThrowUnless(saysWhy, CallerModel.TooGood, () => $"{node} is {readiness} without naming '{cause}': {reason}");
    }));

    [GeneratedRegex(HungPattern)]
    private static partial Regex HungEntry();
}
