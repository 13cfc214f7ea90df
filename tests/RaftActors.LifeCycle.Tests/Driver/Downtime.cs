using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The whole service is down twice for 40 minutes, which takes few steps. Whatever is kept for an hour then expires if it is from before
/// the first time, and must still be there if it is from between the two.
/// </summary>
internal sealed class Downtime(Cluster cluster, NodeChanges nodes, Clients clients)
{
    private static readonly TimeSpan Length = TimeSpan.FromMinutes(40);

    public async Task PassAsync(bool kill)
    {
        await nodes.GrowAndSettleAsync(1);
        await clients.PauseAsync();
        string? actor = cluster.Plan.HasJournal ? await SaveLargeRecordsAsync() : null;
        for (int round = 0; round < 2; round++)
        {
            cluster.Past.OnFault(Length.TotalSeconds);
            await Task.WhenAll(cluster.Nodes.Select(node => node.RestartAsync(kill, Length.TotalSeconds)));
            await nodes.GrowAndSettleAsync(1);
            await Task.WhenAll(cluster.Model.Streams.Select(stream => clients.WriteAsync(stream.Name)));
        }

        // The sweeps run in the background.
        await EventLoop.DelayAsync(2);
        await (actor is null ? Task.CompletedTask : VerifyLargeRecordsAsync(actor));
    }

    /// <summary>A snapshot, and an event after it. Both are stored in parts. Returns their persistence ID.</summary>
    private async Task<string> SaveLargeRecordsAsync()
    {
        string id = "";
        await Cluster.RetryAsync("a persistent actor takes no write", async () =>
        {
            Incarnation writer = new(cluster.AnyNode(), id = $"keepsake-{clients.NextNumber()}");
            await writer.AskAsync<int>(new Account.Deposit(1));
            await writer.AskAsync<long>(new Account.Trim(To: 1));
            await writer.AskAsync<int>(new Account.Deposit(2, new string('n', 70_000)));
            writer.Stop();
        });
        return id;
    }

    private Task VerifyLargeRecordsAsync(string id) => Cluster.RetryAsync("persistent actors do not recover", async () =>
    {
        long[] numbers = await Incarnation.RecoverAsync(cluster.AnyNode(), id);
        ViolationException.ThrowUnless(numbers is [1, 2], "lost write", () => $"{id} has [{string.Join(", ", numbers)}]");
    });
}
