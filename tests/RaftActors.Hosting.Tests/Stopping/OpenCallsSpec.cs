using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>Calls and Kestrel's responses that are still open when a real host stops, or fails to start.</summary>
[Trait("Tier", "Quick")]
public sealed class OpenCallsSpec
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Streamed_subscription_and_open_dashboard_must_not_hold_up_the_stop()
    {
        await using HostCluster node = await CounterApp.StartAloneAsync("counter", app =>
        {
            app.MapRaftDashboard("/raft");
            app.MapGet("/adds", (ActorSystem system, CancellationToken aborted) =>
                TypedResults.ServerSentEvents(system.GetRaftStream<Add, long>("counter").SubscribeAsync(default, aborted)));
        });
        await node.Counter(1).ProposeAsync(new Add(1));
        using HttpClient browser = new() { BaseAddress = node.Http(1).BaseAddress };
        using StreamReader adds = new(await browser.GetStreamAsync("adds"));
        using StreamReader dashboard = new(await browser.GetStreamAsync("raft/events"));

        await node.StopAsync(1).WaitAsync(Soon);

        // An aborted response would throw.
        Assert.Contains("\"amount\":1", await adds.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Contains("event: status", await dashboard.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Calls_that_wait_for_a_start_that_fails_must_say_why()
    {
        await using InProcessCluster site = new(1);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftStream<Add, long>("broken").AddRaftStream<Deposit>("later").AddAkka(HostCluster.SystemName, akka => akka
            .WithRaft(node => (node.NodeId, node.Nodes["1"], node.DataPath) = (1, site.Address(1), site.DataOf(1)))
            .WithRaftStream<Broken>("broken")
            .WithRaftStream<Account>("later"));
        builder.Services.AddRaftCatalog<Account, Deposit>("accounts");
        using IHost host = builder.Build();
        RaftStream<Add, long> broken = host.Services.GetRequiredService<RaftStream<Add, long>>();
        Task[] calls =
        [
            broken.ProposeAsync(new Add(1)),
            broken.SubscribeAsync().AnyAsync().AsTask(),
            broken.HoldLogAsync("reader", LogIndex.Zero),
            host.Services.GetRequiredService<RaftStream<Deposit>>().QueryAsync(new Balance()),
            host.Services.GetRequiredService<RaftCatalog<Deposit>>().ListAsync(),
        ];

        await Assert.ThrowsAsync<StreamStartException>(() => host.StartAsync());

        foreach (Task call in calls)
        {
            RaftActorsException e = await Assert.ThrowsAnyAsync<RaftActorsException>(() => call.WaitAsync(Soon));
            Assert.Contains(Broken.Reason, e.Message, StringComparison.Ordinal);
        }
    }

    private sealed class Broken : IStateMachine<Add, long>
    {
        public const string Reason = "the price list is missing";

        public Broken() => throw new InvalidOperationException(Reason);

        public long Apply(Add command) => command.Amount;
    }
}
