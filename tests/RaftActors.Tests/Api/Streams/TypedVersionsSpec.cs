using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Api.Streams;

/// <summary>What a typed stream has stored outlives the version of the application that wrote it.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedVersionsSpec
{
    private readonly StreamId _stream = TestConfig.NewStream();

    [Fact]
    public async Task Commands_of_an_older_version_must_stay_readable()
    {
        using (ActorSystem first = Start<FirstOrderSerializer>())
        {
            RaftStream<Order, int> stock = await StartStreamAsync(first);
            Assert.Equal(1, await stock.ProposeAsync(new Order("nails", 1)));
            Assert.Equal(2, await stock.ProposeAsync(new Order("nails", 1)));
            await first.Terminate();
        }

        using ActorSystem next = Start<NextOrderSerializer>();
        Assert.Equal(7, await (await StartStreamAsync(next)).ProposeAsync(new Order("nails", 5)));
        await next.Terminate();
    }

    [Fact]
    public async Task Snapshot_that_is_written_piece_by_piece_must_bring_the_state_back()
    {
        using ActorSystem system = Start<NextOrderSerializer>();
        RaftStream<Order, int> stock = await StartStreamAsync(system);
        await stock.ProposeAsync(new Order("nails", 5));
        await stock.ProposeAsync(new Order("long screws", 3));
        Assert.IsType<SnapshotCompleted>(await stock.Stream.TakeSnapshotAsync());
        await stock.ProposeAsync(new Order("nails", 1));
        await RaftStreams.Get(system).StopStreamAsync(_stream);

        stock = await StartStreamAsync(system);

        Assert.Equal((6, 3), (await stock.QueryAsync<int>("nails"), await stock.QueryAsync<int>("long screws")));
        await system.Terminate();
    }

    private static ActorSystem Start<TSerializer>() => ActorSystem.Create("versions", ConfigurationFactory.ParseString(
        $$"""
        akka.actor {
          serializers.orders = "{{typeof(TSerializer).AssemblyQualifiedName}}"
          serialization-bindings { "{{typeof(Order).AssemblyQualifiedName}}" = orders }
        }
        """).WithFallback(TestConfig.Fast));

    private async Task<RaftStream<Order, int>> StartStreamAsync(ActorSystem system)
    {
        NodeId self = new(1);
        RaftStream stream = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = _stream,
            NodeId = self,
            Members = [new Member(self, MemberKind.Voter, "127.0.0.1:1")],
            StateMachine = TypedStreams.StateMachineOf(system, () => new Warehouse()),
        });
        return stream.Typed<Order, int>(system);
    }
}
