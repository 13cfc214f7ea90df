using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Leaves the callers on one node in doubt: their commands are on the way when its links fail in one direction. A second accident
/// follows while they wait. Whatever they are told then must be true.
/// </summary>
internal sealed class Doubts(Cluster cluster, Clients clients)
{
    private bool _isUnderWay;

    /// <summary>One at a time, because a command that reaches no leader leaves no doubt.</summary>
    public async Task InjectAsync(ServiceNode node)
    {
        if (!_isUnderWay)
        {
            _isUnderWay = true;
            await LoseAnswersAsync(node, cluster.AnyStream(), [.. cluster.Running.Where(other => other != node)]);
            _isUnderWay = false;
        }
    }

    private async Task LoseAnswersAsync(ServiceNode node, string name, ServiceNode[] others)
    {
        // The cut outlasts what the accident needs: the host's stop-timeout, an election, a session, or the retries of a client.
        (double seconds, Func<Task> accident) = cluster.OneOf<(double, Func<Task>)>(
            (4.5, () => node.RestartAsync(kill: false)),
            (3, () => GoOnWithoutAsync(others, name)),
            (cluster.OneOf(0.5, 2.5, 7, 7, 12), () => Task.CompletedTask));
        bool isInbound = cluster.Random.Next(5) > 0;
        Task calls = Task.WhenAll(Enumerable.Range(0, cluster.OneOf(6, 12, 24)).Select(async _ =>
        {
            await (cluster.Random.Next(2) == 0 ? EventLoop.DelayAsync(cluster.UpTo(0.02)) : Task.CompletedTask);
            await Cluster.TryAsync(() => clients.CallOnceAsync(node, name, CommandKind.Plain));
        }));
        await EventLoop.DelayAsync(cluster.UpTo(0.004));
        Task cut = Task.WhenAll(
            others.Select(other => isInbound ? other.CutOffFromAsync(node, seconds) : node.CutOffFromAsync(other, seconds)));
        await EventLoop.DelayAsync(0.03 + cluster.UpTo(0.3));

        // What a cut has held back arrives late, unless the connections break first.
        if (cluster.Random.Next(3) > 0)
        {
            cluster.Network.Reset(node.Machine!);
        }

        await Task.WhenAll(calls, cut, accident());
    }

    /// <summary>The node will get a snapshot in place of the entries, perhaps from another leader.</summary>
    private async Task GoOnWithoutAsync(ServiceNode[] others, string name)
    {
        await OnOthersAsync(member => cluster.Random.Next(3) > 0 ? member.StepDownAsync() : Task.CompletedTask);
        await Task.WhenAll(others.Select(other => Cluster.TryAsync(() => clients.CallOnceAsync(other, name, CommandKind.Plain))));

        // The durable reader holds the log until it saves its position.
        await EventLoop.DelayAsync(1.3);
        await OnOthersAsync(Chores.CompactAsync);

        Task OnOthersAsync(Func<RaftStream, Task> act) =>
            Task.WhenAll(others.Select(other => Chores.OnMemberAsync(other, IAppClient.FullNameOf(name), act)));
    }
}
