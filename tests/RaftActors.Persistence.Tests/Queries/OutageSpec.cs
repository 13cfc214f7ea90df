using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Query;
using RaftActors.FaultInjection.Tests.Chaos;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Settings;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Queries;

/// <summary>Plain actor systems, configured by HOCON alone, whose voters stop or are cut off.</summary>
[Trait("Tier", "Quick")]
public sealed class OutageSpec
{
    [Fact]
    [Trait("Tier", "Full")]
    public async Task In_an_outage_a_live_query_must_wait_and_everything_else_fail()
    {
        await using InProcessCluster cluster = new(1);
        Incarnation actor = new(cluster.StartSystem(1, HoconSpec.VoterOf(cluster, 1)));
        Config shortTimeout = "akka.persistence.raft.timeout = 1s";
        ActorSystem client = cluster.StartSystem(2, shortTimeout.WithFallback(HoconSpec.ClientOf(cluster)));
        using Readers readers = new(client);
        Reader<EventEnvelope> live = readers.Start(readers.Journal.AllEvents());
        await actor.WriteAsync("before");
        Assert.Equal("before", (await live.NextAsync()).Event);

        await cluster.StopAsync(1);

        Reader<EventEnvelope> startedMeanwhile = readers.Start(readers.Journal.EventsByPersistenceId(actor.Id, 2, 2));
        Incarnation failing = new(client);
        Task[] calls =
        [
            failing.WriteAsync("a failure, not a rejection"), failing.LoadAsync(), new Incarnation(client).RecoverAsync(),
            .. Enumerable.Range(0, 500).Select(_ => readers.AllAsync(readers.Journal.CurrentPersistenceIds())),
        ];
        Task allFail = Task.WhenAll(calls.Select(call => Assert.ThrowsAnyAsync<RaftActorsException>(() => call)));
        await allFail.WaitAsync(TimeSpan.FromSeconds(30));
        PersistenceExtension plugins = Akka.Persistence.Persistence.Instance.Apply(client);
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await plugins.CheckJournalHealthAsync("")).Status);

        Incarnation next = new(cluster.StartSystem(1, HoconSpec.VoterOf(cluster, 1)), actor.Id);
        Assert.Equal(["before"], await next.RecoverAsync());
        await next.WriteAsync("after");
        Assert.Equal("after", (await live.NextAsync()).Event);
        Assert.Equal("after", (await startedMeanwhile.NextAsync()).Event);
        await Poll.UntilAsync(async () => (await plugins.CheckJournalHealthAsync("")).Status == PersistenceHealthStatus.Healthy);
    }

    [Fact]
    public async Task A_live_query_must_leave_a_voter_that_is_cut_off_and_that_voter_catch_up_later()
    {
        await using InProcessCluster cluster = new(3) { Timeouts = InProcessCluster.QuickElections };
        Dictionary<int, (int Public, int Own)> ports =
            Enumerable.Range(1, 4).ToDictionary(n => n, n => (cluster.Port(n), cluster.NewPort()));
        await using PeerLinks links = new(ports);
        links.Open();
        foreach ((int node, (int open, int own)) in ports)
        {
            Config behindLink = $"akka.remote.dot-netty.tcp {{ port = {own}, public-port = {open} }}";
            cluster.StartSystem(node, behindLink.WithFallback(node <= 3 ? HoconSpec.VoterOf(cluster, node) : HoconSpec.ClientOf(cluster)));
        }

        using Readers onClient = new(cluster.System(4)), onVoter = new(cluster.System(1));
        Reader<EventEnvelope> live = onClient.Start(onClient.Journal.AllEvents());
        Reader<EventEnvelope> local = onVoter.Start(onVoter.Journal.AllEvents());
        await WriteAndExpectAsync(1, "together");

        // The client stays with its voter until that fails it, so one of the rounds cuts that one off.
        foreach (int lonely in cluster.Founders)
        {
            await Task.WhenAll(cluster.Founders.Select(node => new Incarnation(cluster.System(node)).RecoverAsync()));
            foreach (int other in cluster.Founders.Except([lonely]))
            {
                links.Cut(lonely, other);
                links.Cut(other, lonely);
            }

            await WriteAndExpectAsync((lonely % 3) + 1, $"without {lonely}");
            links.HealAll();
        }

        Assert.Equal(["together", "without 1", "without 2", "without 3"], (await local.TakeAsync(4)).Select(envelope => envelope.Event));
        await cluster.StopAllAsync();

        async Task WriteAndExpectAsync(int node, string text)
        {
            Incarnation actor = new(cluster.System(node));
            await actor.RecoverAsync();
            await actor.WriteAsync(text);
            Assert.Equal(text, (await live.NextAsync()).Event);
        }
    }
}
