using RaftActors.LifeCycle.Tests.Application;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Leaves the callers on one node in doubt: their commands are on the way when its links fail in one direction. A second accident
/// follows while they wait. Whatever they are told then must be true.
/// </summary>
internal sealed class Doubts(Cluster cluster, Clients clients)
{
    // Each cut outlasts what its accident needs: the host's stop-timeout, an election, a session, or the retries of a client.
    private static readonly Script[] Scripts =
    [
        new(Accident.None, CutSeconds: [0.5, 2.5]),
        new(Accident.Stop, [4.5]),
        new(Accident.Compaction, [3.5, 6]) { HasPlainCalls = true, ResetsLinks = true },
        new(Accident.Expiry, [7, 12]),
        new(Accident.Overload, [4, 7]) { HasPlainCalls = true, Calls = [12, 24] },
        new(Accident.NewTerm, [1.5]) { HasPlainCalls = true, HoldsCommands = true },
        new(Accident.Election, [4, 7]) { HasPlainCalls = true, HoldsCommands = true, ResetsLinks = true, Calls = [1, 1, 2] },
    ];

    private bool _isUnderWay;

    private enum Accident
    {
        None,
        Stop,

        /// <summary>The others elect another leader and compact their logs, so the node gets a snapshot in place of the entries.</summary>
        Compaction,

        /// <summary>With tiny settings, the callers' sessions expire.</summary>
        Expiry,

        /// <summary>The node has just started, and has no sessions yet. With tiny settings, it has no room for all the repetitions.</summary>
        Overload,

        /// <summary>The commands are held up on their way, and reach their leader when it has been elected again.</summary>
        NewTerm,

        /// <summary>The node leads, and reaches no other. Its successor replaces the last few entries of its log.</summary>
        Election,
    }

    /// <summary>One at a time, because a command that reaches no leader leaves no doubt.</summary>
    public async Task InjectAsync(ServiceNode node)
    {
        if (!_isUnderWay)
        {
            _isUnderWay = true;
            await LoseAnswersAsync(node, cluster.AnyStream(), cluster.OneOf(Scripts));
            _isUnderWay = false;
        }
    }

    /// <summary>Each accident in turn, with no other fault.</summary>
    public async Task InjectEachAsync(int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            await Cluster.TryAsync(DelayCommandsAsync);
            foreach (Script script in Scripts)
            {
                Accident accident = script.Accident;

                // Only the calls to a tenant begin with keys in place of a session.
                string name = cluster.VictimOf(accident == Accident.Overload ? 1 : round);
                await clients.WriteAsync(name);
                ServiceNode node = await cluster.MemberAsync(name, accident == Accident.Election ? 0 : cluster.OneOf(0, 2, 2, 2));
                await PrepareAndLoseAnswersAsync(node, name, script);
            }
        }
    }

    /// <summary>
    /// The accidents of a client, on a node without a replica of the tenant. A local member would repeat the commands in doubt by itself.
    /// </summary>
    public async Task InjectWithoutReplicaAsync(int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            foreach (Script script in Scripts.Where(script => script.Accident is Accident.Stop or Accident.Overload))
            {
                string name = cluster.VictimOf(1);
                await clients.WriteAsync(name);
                IEnumerable<ServiceNode> members = (await cluster.MembersAsync(IAppClient.FullNameOf(name))).Select(member => member.Node);
                await PrepareAndLoseAnswersAsync(cluster.Running.Except(members).FirstOrDefault() ?? cluster.AnyNode(), name, script);
            }
        }
    }

    /// <summary>A follower's commands reach their leader only after it has asked for them: before or after their repetitions.</summary>
    public async Task DelayCommandsAsync()
    {
        ServiceNode follower = await cluster.MemberAsync(IAppClient.Orders, pick: 2);
        (Machine sender, Machine leader) = (follower.Machine!, (await cluster.MemberAsync(IAppClient.Orders, pick: 0)).Machine!);
        TimeSpan late = TimeSpan.FromSeconds(cluster.OneOf(1.2, 1.35, 2.5));
        cluster.Trace.Note($"  the commands from {follower} are {late.TotalSeconds} s late");
        cluster.Past.OnFault(late.TotalSeconds);

        // A slow link keeps the question and the repetitions apart.
        sender.LinkDelay = TimeSpan.FromSeconds(0.15);
        leader.FrameDeliveries = () => [late];
        Task calls = Task.WhenAll(Enumerable.Range(0, 3).Select(
            _ => Cluster.TryAsync(() => clients.ProposeAsync(follower, IAppClient.Orders, CommandKind.Plain))));
        await Task.Delay(sender.LinkDelay + TimeSpan.FromSeconds(0.02));
        leader.FrameDeliveries = null;
        await Task.Delay(late);
        sender.LinkDelay = TimeSpan.Zero;
        await calls;
    }

    private async Task PrepareAndLoseAnswersAsync(ServiceNode node, string name, Script script)
    {
        await (script.Accident == Accident.Overload ? node.RestartAsync(kill: false) : Task.CompletedTask);
        await Cluster.RetryAsync("a stream answers no query", () => clients.CallOnceAsync(node, name, kind: null));
        await LoseAnswersAsync(node, name, script);
    }

    private async Task LoseAnswersAsync(ServiceNode node, string name, Script script)
    {
        ServiceNode[] others = [.. cluster.Running.Where(other => other != node)];
        cluster.Trace.Note($"  the callers of {name} on {node} lose their answers. The second accident: {script.Accident}");
        double seconds = cluster.OneOf(script.CutSeconds);
        bool isInbound = !script.HoldsCommands && cluster.Random.Next(8) > 0;
        Task calls = Task.WhenAll(Enumerable.Range(0, cluster.OneOf(script.Calls)).Select(async _ =>
        {
            await (cluster.Random.Next(4) == 0 ? EventLoop.DelayAsync(cluster.UpTo(0.02)) : Task.CompletedTask);
            await Cluster.TryAsync(() => script.HasPlainCalls
                ? clients.ProposeAsync(node, name, CommandKind.Plain)
                : clients.CallOnceAsync(node, name, CommandKind.Plain));
        }));
        await (script.HoldsCommands ? Task.CompletedTask : EventLoop.DelayAsync(cluster.UpTo(0.004)));
        Task cut = Task.WhenAll(
            others.Select(other => isInbound ? other.CutOffFromAsync(node, seconds) : node.CutOffFromAsync(other, seconds)));
        await EventLoop.DelayAsync(0.03 + cluster.UpTo(0.3));

        // What a cut has held back arrives late, unless the connections break first.
        // A node that stops keeps them, so that its callers are not yet in doubt when it does.
        if (script.ResetsLinks || (!script.HoldsCommands && script.Accident != Accident.Stop && cluster.Random.Next(3) > 0))
        {
            cluster.Network.Reset(node.Machine!);
        }

        await Task.WhenAll(calls, cut, script.Accident switch
        {
            Accident.Stop => node.RestartAsync(kill: false),
            Accident.Compaction => GoOnWithoutAsync(others, name),
            Accident.NewTerm => Cluster.TryAsync(() => ElectAgainAsync(name)),
            _ => Task.CompletedTask,
        });
    }

    private async Task ElectAgainAsync(string name)
    {
        ServiceNode leader = await cluster.MemberAsync(name, pick: 0);
        await Chores.OnMemberAsync(leader, IAppClient.FullNameOf(name), async member =>
        {
            await member.StepDownAsync();
            await member.TriggerElectionAsync();
        });
    }

    private async Task GoOnWithoutAsync(ServiceNode[] others, string name)
    {
        await (cluster.Random.Next(4) > 0 ? OnOthersAsync(member => member.StepDownAsync()) : Task.CompletedTask);
        await Task.WhenAll(others.Select(other => Cluster.TryAsync(() => clients.CallOnceAsync(other, name, CommandKind.Plain))));

        // The durable reader holds the log until it saves its position.
        await EventLoop.DelayAsync(1.3);
        await OnOthersAsync(Chores.CompactAsync);

        Task OnOthersAsync(Func<RaftStream, Task> act) =>
            Task.WhenAll(others.Select(other => Chores.OnMemberAsync(other, IAppClient.FullNameOf(name), act)));
    }

    private sealed record Script(Accident Accident, double[] CutSeconds)
    {
        public int[] Calls { get; init; } = [6, 12, 24, 24];

        /// <summary>The callers use neither a key nor a session of their own.</summary>
        public bool HasPlainCalls { get; init; }

        /// <summary>The cut begins before the commands have left the node.</summary>
        public bool HoldsCommands { get; init; }

        public bool ResetsLinks { get; init; }
    }
}
