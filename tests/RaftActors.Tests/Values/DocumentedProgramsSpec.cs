using System.Collections.Immutable;
using Akka.Actor;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Values;

/// <summary>The programs of docs/guides/state-machines.md and docs/reference/serialization.md, as they are printed there.</summary>
[Trait("Tier", "Quick")]
public sealed class DocumentedProgramsSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public async Task Clients_must_write_and_read()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast);
        Member self = cluster.Voter(1);
        RaftStream stream = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = TestConfig.NewStream(),
            NodeId = self.Id,
            Members = [self],
            StateMachine = TypedStreams.StateMachineOf(system, () => new Stock()),
        });
        RaftStream<IStockCommand> stock = stream.Typed<IStockCommand>(system);
        await stock.ProposeAsync(new Change("nails", 100));

        await WriteAndReadAsync(stock);
        await UseSessionAsync(stock);

        IActorRef client = system.ActorOf(
            StreamClient.Props<IStockCommand>(system, new() { Stream = stream.Id, Members = [self.Address] }));
        int left = await client.ProposeAsync(new Change("nails", 5));
        int count = await client.Ask<int>(new StreamQuery(new CountOf("nails")));
        Assert.Equal((45, 45), (left, count));
        Assert.True(await stock.ProposeAsync(new Discontinue("nails")));
    }

    [Fact]
    public void Types_must_be_stored_as_described()
    {
        Book book = new(["a"]);
        Assert.Equal(book.Id, codecs.Decode<Book>(codecs.Encode(book)).Id);
        Assert.Equal(new Ship("x"), codecs.Decode<Ship>(Codecs.Stored("""Old/Send {"Target":"x","Fax":1}""")));
    }

    private static async Task WriteAndReadAsync(RaftStream<IStockCommand> stock)
    {
        try
        {
            int left = await stock.ProposeAsync(new Change("nails", -30));
        }
        catch (CommandRejectedException)
        {
            // The state machine rejected it. Nothing changed.
        }
        catch (ProposalFailedException e) when (e.IsCertainlyNotApplied)
        {
            // It is in no log, so a retry cannot apply it twice.
        }

        int current = await stock.QueryAsync(new CountOf("nails"));
        int recent = await stock.QueryAsync(new CountOf("nails"), ReadConsistency.Stale);
        Assert.Equal((70, 70), (current, recent));
    }

    private static async Task UseSessionAsync(RaftStream<IStockCommand> stock)
    {
        await using var session = await stock.OpenSessionAsync();
        int left = await session.ProposeAsync(new Change("nails", -30));   // applied once, even across a failover
        Assert.Equal(40, left);
    }

    public interface IStockCommand;
    public sealed record Change(string Item, int By) : IStockCommand, ICommand<int>;
    public sealed record Discontinue(string Item) : IStockCommand, ICommand<bool>;
    public sealed record CountOf(string Item) : IQuery<int>;

    public sealed class Stock : IStateMachine<IStockCommand>, ISnapshotOf<ImmutableDictionary<string, int>>,
        IApply<Change, int>, IApply<Discontinue, bool>, IAnswer<CountOf, int>
    {
        private ImmutableDictionary<string, int> _items = ImmutableDictionary<string, int>.Empty;

        public int Apply(Change command)
        {
            int left = _items.GetValueOrDefault(command.Item) + command.By;
            _items = left >= 0 ? _items.SetItem(command.Item, left) : throw new CommandRejectedException("Not enough in stock.");
            return left;
        }

        public bool Apply(Discontinue command)
        {
            bool wasListed = _items.ContainsKey(command.Item);
            _items = _items.Remove(command.Item);
            return wasListed;
        }

        public int Answer(CountOf query) => _items.GetValueOrDefault(query.Item);

        public ImmutableDictionary<string, int> Save() => _items;
        public void Load(ImmutableDictionary<string, int> state) => _items = state;
    }

    public sealed record Book(IReadOnlyList<string> Seats) : ICommand<Guid>
    {
        public Guid Id { get; } = Guid.NewGuid();   // chosen by the proposer, the same on every member
    }

    [FormerName("Send")]
    [RemovedMember("Fax")]
    public sealed record Ship([FormerName("Target")] string To, int Parcels = 1);
}
