using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Oracles;

/// <summary>
/// A node that reaches no other cannot know what is current. So it must give no linearizable answer, even one that happens to be right.
/// </summary>
internal sealed class CutOffNode(ServiceNode node)
{
    private readonly Machine _machine = node.Machine!;

    /// <summary>Its streams have other voters, as far as it knows.</summary>
    private bool IsCutOff => _machine is { IsPartitioned: true, IsKilled: false } && node.IsRunning && node.Machine == _machine
        && node.Streams.Links.All(link => link.Status.Leader is not { Membership.Voters.Length: < 2 });

    /// <summary>Asks when the partition has begun, and probes it shortly before that ends.</summary>
    public Task WatchAsync(double seconds) => seconds < 0.2 ? Task.CompletedTask : Task.WhenAll(
        AskAsync("lists the tenants", client => client.ListAsync()),
        AskAsync("knows that there is no such tenant", client => client.FindAsync("nobody")),
        AskAsync("counts", async client => await (await client.FindAsync(IAppClient.Orders))!.QueryAsync(new EntryCount())),
        seconds > 5 ? Cluster.TryAsync(() => ProbeAsync(seconds - 0.1)) : Task.CompletedTask);

    private Task AskAsync<T>(string what, Func<IAppClient, Task<T>> ask) => Cluster.TryAsync(async () =>
    {
        Task<T> answer = node.CallAsync(ask);
        await Task.WhenAny(answer, EventLoop.DelayAsync(0.05));
        ViolationException.ThrowUnless(!answer.IsCompletedSuccessfully || !IsCutOff, "stale read", () => $"{node} is cut off, and {what}");
    });

    private async Task ProbeAsync(double afterSeconds)
    {
        await EventLoop.DelayAsync(afterSeconds);
        bool isReady = (await node.StatusAsync()).Any(status => status is { Name: IAppClient.Orders, IsReady: true });
        ViolationException.ThrowUnless(!isReady || !IsCutOff || _machine.WasFrozen, CallerModel.TooGood, () => $"{node} is cut off");
    }
}
