using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Queries;

[Collection(VirtualTime.Name)]
public sealed class SlowQuerySpec : SlowQueryCases
{
    [Fact]
    public async Task Member_that_falls_silent_during_a_query_must_be_left_after_a_second()
    {
        IActorRef client = await StartWithClientAsync();
        await client.ProposeAsync(new Sell());
        Machine leader = Machine.Of(Cluster.System(await LeaderAsync()));
        Task<int> report = client.QueryAsync(new Report("year"), Minute, ReadConsistency.Stale);
        await DelayAsync(5);
        Assert.Single(Reports.Started);

        leader.IsPartitioned = true;
        await DelayAsync(1.5);

        Assert.Equal(2, Reports.Started.Count);
        Assert.Equal(1, await EndAfterAsync(0, report));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Bad_commands_that_a_blocked_leader_has_logged_must_be_skipped_without_it(bool passesOnThatLeader)
    {
        await StartWithClientAsync();
        int leader = await LeaderAsync();
        RaftStream<Sell> blocked = TillOf(leader), other = TillOf((leader % 3) + 1);
        await other.ProposeAsync(new Sell());
        Task<int> report = blocked.QueryAsync(new Report("year"), Minute);
        await StartedAsync("year");

        Task<int> ownBad = blocked.ProposeAsync(new Sell(Throws: true)), ownGood = blocked.ProposeAsync(new Sell());
        await DelayAsync(0.1);
        Task<int>[] bad = [.. Enumerable.Range(0, 60).Select(_ => other.ProposeAsync(new Sell(Throws: true)))];
        Assert.Equal(3, await other.ProposeAsync(new Sell()));
        Assert.True(await FailureOfAsync(bad[^1]) is ProposalRefused { Code: RefusalCode.CommandFailed });

        Reports.IsSellFixed = passesOnThatLeader;
        await EndAfterAsync(0, report);
        if (passesOnThatLeader)
        {
            Assert.IsType<OutcomeUnknown>(await FailureOfAsync(ownBad));
            Assert.IsType<OutcomeUnknown>(await FailureOfAsync(ownGood));
        }
        else
        {
            Assert.True(await FailureOfAsync(ownBad) is ProposalRefused { Code: RefusalCode.CommandFailed });
            Assert.Equal(2, await ownGood);
        }

        await DelayAsync(3);
        Assert.Equal(3, await blocked.QueryAsync(new Sold()));

        static async Task<ProposalAnswer> FailureOfAsync(Task call) =>
            (await Assert.ThrowsAsync<ProposalFailedException>(() => call)).Answer;
    }

    [Fact]
    public async Task Write_behind_a_blocked_leader_must_keep_its_whole_timeout()
    {
        await StartWithClientAsync();
        int leader = await LeaderAsync();
        RaftStream<Sell> other = TillOf((leader % 3) + 1);
        await other.ProposeAsync(new Sell());
        _ = TillOf(leader).QueryAsync(new Report("year"), Minute);
        _ = other.QueryAsync(new Report("month"), Minute);
        await Task.WhenAll(StartedAsync("year"), StartedAsync("month"));

        Assert.Equal(2, await EndAfterAsync(4.5, other.ProposeAsync(new Sell())));
    }

    private protected override HostCluster NewCluster(
        int nodes, Action<IHostApplicationBuilder> services, Action<AkkaConfigurationBuilder>? streams) =>
        new VirtualHosts(nodes, services, streams) { Timeouts = HostCluster.ProductDefaults };
}
