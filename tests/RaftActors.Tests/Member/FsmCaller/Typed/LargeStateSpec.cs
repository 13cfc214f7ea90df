using Akka.Actor;
using Akka.Configuration;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.FsmCaller.Typed;

/// <summary>A state that is large enough to be encoded on a thread of its own.</summary>
[Trait("Tier", "Quick")]
public sealed class LargeStateSpec
{
    private const int Shelves = 10_000;

    [Fact]
    public async Task Snapshot_and_digest_must_be_those_of_the_moment_at_which_they_began()
    {
        using ActorSystem system = ActorSystem.Create("large", TestConfig.Fast);
        (Stock stock, Stock restored) = (new(), new());
        IStateMachine machine = TypedStreams.StateMachineOf(system, () => stock)();
        IStateMachine other = TypedStreams.StateMachineOf(system, () => restored)();
        ITypedMachine typed = (ITypedMachine)machine;
        typed.Finalized.Adopt(LogRules.None with { Format = 1, Schema = typed.Finalized.Schema.Bytes }, typed.Tables);
        stock.Apply(new Restock(Shelves));
        using SlowStore store = new();

        ValueTask<ulong> digest = StateDigest.OfAsync(machine, default);
        Task saved = machine.SaveSnapshotAsync(store, default);
        stock.Apply(new Restock(2 * Shelves));
        store.IsOpen.SetResult();
        await saved;

        store.Position = 0;
        await other.LoadSnapshotAsync(store, default);
        Assert.False(store.WasWrittenFromThePool);
        Assert.Equal(Shelves, restored.Save().Values.Sum(shelf => shelf.Pieces));
        Assert.Equal(await digest, await StateDigest.OfAsync(other, default));
    }

    [Fact]
    public async Task Members_must_be_compared_in_the_background()
    {
        await using InProcessCluster hosts = new(3) { Name = "large" };
        StreamId id = TestConfig.NewStream();
        Config settings = ConfigurationFactory.ParseString(
            "raft-actors.stream-defaults { state-check-interval = 1s, stop-timeout = 200ms, election-timeout-min = 3s }");
        Stock[] stocks = [new(), new(), new()];
        stocks[1].Apply(new Restock(1));
        Array.ForEach(stocks, stock => stock.Apply(new Restock(Shelves)));
        RaftStream[] streams = await Task.WhenAll(Enumerable.Range(1, 3).Select(node =>
        {
            Config network = TestConfig.InMemoryNetwork($"net-{id}", hosts.Address(node));
            ActorSystem system = hosts.StartSystem(node, settings.WithFallback(network).WithFallback(TestConfig.Fast));
            return RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
            {
                Id = id,
                NodeId = new((uint)node),
                Members = hosts.Members,
                FirstLeader = new(3),
                StateMachine = TypedStreams.StateMachineOf(system, () => stocks[node - 1]),
            });
        }));

        await Poll.UntilAsync(() => streams[1].GetStatusAsync(), status => status.Health == StreamHealth.Diverged);
        await Poll.UntilAsync(() => streams[0].GetStatusAsync(), status => status.VerifiedIndex > LogIndex.Zero);
    }

    [Fact]
    public void In_virtual_time_nothing_must_happen_beside_the_cluster()
    {
        using LocalCluster cluster = new(new LocalClusterOptions { Seed = 1, Members = 3, TypedStateMachine = _ => new Stock() });
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose<int>(leader, new Restock(Shelves));

        Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(leader));
        cluster.Crash(leader);
        cluster.Restart(leader);
        cluster.Advance(TimeSpan.FromSeconds(25));

        Assert.All(cluster.Members.Select(cluster.Status), status =>
            Assert.Equal((StreamHealth.Healthy, status.LastEntry.Index), (status.Health, status.VerifiedIndex)));
    }

    private sealed record Restock(int Shelves);

    private sealed class Shelf
    {
        public int Pieces { get; set; }
    }

    private sealed class Stock : IStateMachine<Restock, int>, ISnapshotOf<Dictionary<int, Shelf>>
    {
        private Dictionary<int, Shelf> _shelves = [];

        public int Apply(Restock command)
        {
            for (int i = 0; i < command.Shelves; i++)
            {
                _shelves.TryAdd(i, new());
                _shelves[i].Pieces++;
            }

            return _shelves.Count;
        }

        public Dictionary<int, Shelf> Save() => _shelves;

        public void Load(Dictionary<int, Shelf> state) => _shelves = state;
    }

    private sealed class SlowStore : MemoryStream
    {
        public TaskCompletionSource IsOpen { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool WasWrittenFromThePool { get; private set; }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            WasWrittenFromThePool |= Thread.CurrentThread.IsThreadPoolThread;
            await IsOpen.Task.ConfigureAwait(false);
            Write(buffer.Span);
        }
    }
}
