using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using RaftActors.Persistence;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Network;

[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class LongLinkJournalSpec
{
    private const int Tick = 10;
    private const int DiskTime = 5;

    [Theory]
    [InlineData(Role.Leader, 0)]
    [InlineData(Role.Leader, 3)]
    [InlineData(Role.Follower, 0)]
    [InlineData(Role.Follower, 3)]
    public async Task Persistent_actors_must_not_wait_for_the_round_trips_of_others(Role role, int millisecondsApart)
    {
        await using VirtualHosts cluster =
            new(3, streams: akka => akka.WithRaftPersistence());
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        StreamStatus[] members = await Elections.StatusAsync(cluster.Founders
            .Select(node => RaftStreams.Get(cluster.System(node)))
            .Select(streams => streams.GetStream(streams.Streams.Single())));
        ActorSystem system = cluster.System(1 + Array.FindIndex(members, member => member.Role == role));

        // The journal sends one more command with each tick, so a finer tick would use up its window before a round trip is over.
        ((LoopScheduler)system.Scheduler).TickMilliseconds = Tick;
        IActorRef[] actors = [.. Enumerable.Range(0, 30).Select(i => system.ActorOf(Props.Create(() => new Diary($"{i}"))))];
        await Task.WhenAll(actors.Select(actor => PersistAsync(actor, 0)));
        Assert.All(cluster.Founders, node => cluster.MachineOf(node).LinkDelay = TimeSpan.FromMilliseconds(20));

        double alone = await PersistAsync(actors[0], 200);
        double[] together = await Task.WhenAll(actors.Select((actor, i) => PersistAsync(actor, 200 + (i * millisecondsApart))));

        int trips = role == Role.Leader ? 40 : 80;
        Assert.InRange(alone, trips, trips + DiskTime);
        Assert.InRange(together.Max(), trips, alone + Tick + DiskTime);
    }

    /// <summary>Returns the milliseconds that it has taken.</summary>
    private static async Task<double> PersistAsync(IActorRef actor, int afterMilliseconds)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(afterMilliseconds));
        TimeSpan begin = EventLoop.Current.Now;
        return (await actor.Ask<TimeSpan>("entry").WaitAsync(Poll.Limit) - begin).TotalMilliseconds;
    }

    private sealed class Diary : ReceivePersistentActor
    {
        public Diary(string id)
        {
            PersistenceId = id;
            Command<string>(entry => Persist(entry, _ => Sender.Tell(EventLoop.Current.Now)));
        }

        public override string PersistenceId { get; }
    }
}
