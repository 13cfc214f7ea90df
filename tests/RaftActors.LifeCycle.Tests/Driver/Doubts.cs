using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Leaves the callers on one node in doubt: their commands are on the way when its links fail in one direction. A second accident
/// follows while they wait. Whatever they are told then must be true.
/// </summary>
internal sealed class Doubts(Cluster cluster, Clients clients)
{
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
            await LoseAnswersAsync(node, cluster.AnyStream(), cluster.OneOf(Enum.GetValues<Accident>()));
            _isUnderWay = false;
        }
    }

    /// <summary>Each accident in turn, with no other fault.</summary>
    public async Task InjectEachAsync(int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            foreach (Accident accident in Enum.GetValues<Accident>())
            {
                // Only the calls to a tenant begin with keys in place of a session.
                string name = cluster.VictimOf(accident == Accident.Overload ? 1 : round);
                await clients.WriteAsync(name);
                ServiceNode node = await cluster.MemberAsync(name, accident == Accident.Election ? 0 : cluster.OneOf(0, 2, 2, 2));
                await (accident == Accident.Overload ? node.RestartAsync(kill: false) : Task.CompletedTask);
                await Cluster.RetryAsync("a stream answers no query", () => clients.CallOnceAsync(node, name, kind: null));
                await LoseAnswersAsync(node, name, accident);
            }
        }
    }

    private async Task LoseAnswersAsync(ServiceNode node, string name, Accident accident)
    {
        ServiceNode[] others = [.. cluster.Running.Where(other => other != node)];
        cluster.Trace.Note($"  the callers of {name} on {node} lose their answers. The second accident: {accident}");

        // The cut outlasts what the accident needs: the host's stop-timeout, an election, a session, or the retries of a client.
        double seconds = accident switch
        {
            Accident.Stop => 4.5,
            Accident.Compaction => cluster.OneOf(3.5, 6),
            Accident.Expiry => cluster.OneOf(7, 12),
            Accident.Overload or Accident.Election => cluster.OneOf(4, 7),
            Accident.NewTerm => 1.5,
            _ => cluster.OneOf(0.5, 2.5),
        };
        bool isHeldUp = accident is Accident.NewTerm or Accident.Election;
        bool isInbound = !isHeldUp && cluster.Random.Next(8) > 0;
        int count = accident == Accident.Election ? cluster.OneOf(1, 1, 2) : cluster.OneOf(6, 12, 24, 24);
        Task calls = Task.WhenAll(Enumerable.Range(0, count).Select(async _ =>
        {
            await (cluster.Random.Next(4) == 0 ? EventLoop.DelayAsync(cluster.UpTo(0.02)) : Task.CompletedTask);
            await Cluster.TryAsync(() => isHeldUp || accident is Accident.Compaction or Accident.Overload
                ? clients.ProposeAsync(node, name, CommandKind.Plain)
                : clients.CallOnceAsync(node, name, CommandKind.Plain));
        }));
        await (isHeldUp ? Task.CompletedTask : EventLoop.DelayAsync(cluster.UpTo(0.004)));
        Task cut = Task.WhenAll(
            others.Select(other => isInbound ? other.CutOffFromAsync(node, seconds) : node.CutOffFromAsync(other, seconds)));
        await EventLoop.DelayAsync(0.03 + cluster.UpTo(0.3));

        // What a cut has held back arrives late, unless the connections break first.
        if (accident is Accident.Compaction or Accident.Election || (!isHeldUp && cluster.Random.Next(3) > 0))
        {
            cluster.Network.Reset(node.Machine!);
        }

        await Task.WhenAll(calls, cut, accident switch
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
}
