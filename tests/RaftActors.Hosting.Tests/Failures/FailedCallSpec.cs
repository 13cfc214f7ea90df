using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>What the callers of a command that throws get, whichever way they come in.</summary>
[Collection(VirtualTime.Name)]
public sealed class FailedCallSpec
{
    private static readonly Move Bad = new(-1000);

    [Fact]
    public async Task It_must_fail_alone_and_reach_no_subscriber()
    {
        await using VirtualHosts cluster = new(
            4,
            host => host.Services.AddRaftStream<Move>("shelf").AddRaftCatalog<Shelf.Saved, Move>("shelves"),
            akka => akka.WithRaftStream<Shelf>("shelf").WithRaftClient<Move>("shelf"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        RaftStream<Move> stream = cluster[1].GetRequiredService<RaftStream<Move>>();
        IActorRef client = ActorRegistry.For(cluster.System(1)).Get<Move>();
        await using RaftSession<Move, object?> session = await stream.OpenSessionAsync();
        CatalogStream<Move> far = await cluster[1].GetRequiredService<RaftCatalog<Move>>().CreateAsync("far", [new(2), new(3), new(4)]);
        Task<List<AppliedCommand<Move>>[]> seen =
            Task.WhenAll(stream.SubscribeAsync().Take(6).ToListAsync().AsTask(), far.SubscribeAsync().Take(4).ToListAsync().AsTask());

        Assert.Equal(2, await PipelineAsync(move => far.ProposeAsync(move)));
        Assert.Equal(2, await PipelineAsync(move => stream.ProposeAsync(move)));
        Assert.Equal(4, await PipelineAsync(move => session.ProposeAsync(move)));
        Assert.Equal(6, await PipelineAsync(move => client.Ask<int>(move)));
        await Task.Delay(2 * RaftStreams.Get(cluster.System(2)).GetStream(far.Id).Link.Settings.QuiesceAfter);
        await cluster.StopAsync(4);
        Assert.Equal(4, await PipelineAsync(move => far.ProposeOnceAsync($"{Guid.NewGuid()}", move)));

        Assert.All((await seen).SelectMany(commands => commands), applied => Assert.Equal(new Moved(1), Assert.Single(applied.Events)));
    }

    [Fact]
    public async Task Costly_command_must_be_refused_while_it_is_repeated_unless_its_key_has_a_result()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Shelf.SlowToLoad>("shelf"));
        await cluster.StartAllAsync();
        RaftStream<Move> stream = cluster.System(1).GetRaftStream<Move>("shelf");
        await stream.ProposeAsync(new Move(1007));
        Assert.Equal(7, await stream.ProposeOnceAsync("passed", Bad));
        Assert.IsType<SnapshotCompleted>(await stream.Stream.TakeSnapshotAsync());

        long start = TimeProvider.System.GetTimestamp();
        for (int i = 0; i < 20; i++)
        {
            await FailsAsync(i % 2 == 0 ? stream.ProposeAsync(Bad) : stream.ProposeOnceAsync($"{i}", Bad));
        }

        Assert.InRange(TimeProvider.System.GetElapsedTime(start).TotalSeconds, 1, 2.5);
        Assert.Equal(7, await stream.ProposeOnceAsync("passed", Bad));
        Assert.Contains("failed repeatedly", await FailsAsync(stream.ProposeAsync(Bad)), StringComparison.Ordinal);
        Assert.True(stream.Stream.Link.Gate.Outcomes!.Writes.Current is null, "The refusal counts against the member's health.");
        await stream.ProposeAsync(new Move(2000));
        await Task.Delay(TimeSpan.FromSeconds(5));
        Assert.Equal(7, (await Task.WhenAll(stream.ProposeAsync(Bad), stream.ProposeAsync(Bad))).Min());
    }

    [Fact]
    public async Task Tenant_must_move_away_from_its_leader_among_bad_requests()
    {
        await using VirtualHosts cluster = new(4, host => host.Services.AddRaftCatalog<Shelf.SlowToLoad, Move>("shelves"))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await cluster.StartAllAsync();
        RaftCatalog<Move> catalog = cluster[1].GetRequiredService<RaftCatalog<Move>>();
        CatalogStream<Move> tenant = await catalog.CreateAsync("moved", [new(2), new(3), new(4)]);
        await tenant.ProposeAsync(new Move(1));
        NodeId leader = (await Replica(2).UntilAsync(status => !status.Leader.IsNone)).Leader;
        Assert.IsType<SnapshotCompleted>(await Replica((int)leader.Value).TakeSnapshotAsync());
        Task burst = Task.WhenAll(Enumerable.Range(10, 8).Select(n => FailsAsync(tenant.ProposeAsync(new Move(-n)))));

        await Task.WhenAll(burst, catalog.DrainAsync(leader).WaitAsync(Poll.Limit));

        Assert.Equal(2, await tenant.ProposeAsync(new Move(1)));

        RaftStream Replica(int node) => RaftStreams.Get(cluster.System(node)).GetStream(tenant.Id);
    }

    /// <summary>Returns the reason.</summary>
    internal static async Task<string> FailsAsync(Task call)
    {
        ProposalRefused refused = Assert.IsType<ProposalRefused>((await Assert.ThrowsAsync<ProposalFailedException>(() => call)).Answer);
        Assert.Equal(RefusalCode.CommandFailed, refused.Code);
        return refused.Reason;
    }

    private static async Task<int> PipelineAsync(Func<Move, Task<int>> propose)
    {
        Task<int>[] calls = [propose(Bad), propose(new Move(1)), propose(Bad), propose(new Move(1))];
        await Task.WhenAll(FailsAsync(calls[0]), FailsAsync(calls[2]));
        return Math.Max(await calls[1], await calls[3]);
    }
}
