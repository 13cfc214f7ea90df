using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using RaftApp;

namespace RaftActors.Hosting.Tests;

/// <summary>Typed streams as an application hosts them, with the state machine of the template.</summary>
public sealed class TypedApplicationSpec
{
    // The data was written by a project named Shop, so this also reads the log after a project has been renamed.
    [Fact]
    public async Task Data_of_the_released_template_must_open_whole_and_continue()
    {
        using ReleasedFolders released = new("7a8afc2-typed-shop.tar.gz");
        Dictionary<string, int> expected = Enumerable.Range(1, 50).ToDictionary(i => $"item{i}");
        (expected["item1"], expected["雪"], expected["after"], expected["$type"]) = (101, 7, 3, 0);
        await using HostCluster cluster = Cluster<ReleasedStock>(3, Path.Combine(released.Path, "data"));
        for (int deployment = 0; deployment < 2; deployment++)
        {
            await cluster.StartAllAsync();
            await cluster.ElectAsync();
            RaftStream<IStockCommand>[] streams =
                [.. cluster.Running.Select(n => cluster[n].GetRequiredService<RaftStream<IStockCommand>>())];
            await using (RaftSession<IStockCommand, object?> session = await streams[0].OpenSessionAsync())
            {
                int left = await session.ProposeAsync(new Change("$type", 1));
                Assert.Equal(++expected["$type"], left);
                Assert.False(await session.ProposeAsync(new Discontinue("unknown")));
            }

            foreach (RaftStream<IStockCommand> stream in streams)
            {
                foreach ((string item, int count) in expected)
                {
                    Assert.Equal((item, count), (item, await stream.QueryAsync(new CountOf(item))));
                }

                // Only the new format can hold this state.
                await Poll.UntilAsync(() => stream.Stream.TakeSnapshotAsync(), answer => answer is SnapshotCompleted);
            }

            await cluster.StopAllAsync();
        }
    }

    [Fact]
    public async Task First_command_of_a_stream_client_must_be_exact()
    {
        await using HostCluster cluster = Cluster<Stock>(1);
        await cluster.StartAllAsync();
        ActorSystem system = cluster.System(1);
        RaftStream<IStockCommand> stream = system.GetRaftStream<IStockCommand>("stock");
        IActorRef client = system.ActorOf(StreamClient.Props<IStockCommand>(
            system, new() { Stream = stream.Stream.Id, Members = [cluster.Address(1)], Timeout = Poll.Limit }));

        // Akka's JSON could not carry half a surrogate pair.
        Assert.Equal(2, await client.Ask<int>(new Change("\ud800", 2)));
        Assert.Equal(2, await client.Ask<int>(new StreamQuery(new CountOf("\ud800"))));
        Assert.True(await stream.ProposeAsync(new Discontinue("\ud800")));
    }

    [Fact]
    public async Task Type_that_cannot_be_stored_must_fail_the_start() =>
        Assert.Contains("Upload.Content cannot be stored", await StartFailureAsync<Uploads>());

    [Fact]
    public async Task Command_without_a_handler_must_fail_the_start() =>
        Assert.Contains("IApply<Discontinue, Boolean>", await StartFailureAsync<Incomplete>());

    private static HostCluster Cluster<TMachine>(int nodes, string? data = null)
        where TMachine : class =>
        new(nodes, host => host.Services.AddRaftStream<IStockCommand>("stock"), akka => akka.WithRaftStream<TMachine>("stock"))
        {
            Name = "raft-app",
            Data = data,
        };

    private static async Task<string> StartFailureAsync<TMachine>()
        where TMachine : class
    {
        await using HostCluster cluster = Cluster<TMachine>(1);
        return (await Assert.ThrowsAsync<StreamStartException>(cluster.StartAllAsync)).Message;
    }

    private sealed record Upload(Stream Content);

    private sealed class Uploads : IStateMachine<Upload, long>
    {
        public long Apply(Upload command) => command.Content.Length;
    }

    /// <summary>The template's state machine as it was when that data was written.</summary>
    private sealed class ReleasedStock : IStateMachine<IStockCommand>, ISnapshotOf<SortedDictionary<string, int>>,
        IApply<Change, int>, IApply<Discontinue, bool>, IAnswer<CountOf, int>
    {
        private SortedDictionary<string, int> _items = new(StringComparer.Ordinal);

        public int Apply(Change command)
        {
            int left = _items.GetValueOrDefault(command.Item) + command.By;
            return left >= 0 ? _items[command.Item] = left : throw new CommandRejectedException($"There are not enough {command.Item}.");
        }

        public bool Apply(Discontinue command) => _items.Remove(command.Item);

        public int Answer(CountOf query) => _items.GetValueOrDefault(query.Item);

        public SortedDictionary<string, int> Save() => _items;

        public void Load(SortedDictionary<string, int> state) => _items = state;
    }

    private sealed class Incomplete : IStateMachine<IStockCommand>, IApply<Change, int>
    {
        public int Apply(Change command) => command.By;
    }
}
