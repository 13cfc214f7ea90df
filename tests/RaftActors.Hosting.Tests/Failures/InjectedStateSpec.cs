using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>The container gives every object of a state machine the same singleton, which holds the state.</summary>
[Collection(VirtualTime.Name)]
public sealed class InjectedStateSpec
{
    [Fact]
    public async Task Command_that_throws_before_any_snapshot_must_leave_the_balance()
    {
        await using VirtualHosts cluster = new(3, host => host.Services.AddSingleton<Book>(), akka => akka.WithRaftStream<Till>("till"));
        await cluster.StartAllAsync();
        RaftStream<Move> till = cluster.System(1).GetRaftStream<Move>("till");
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => till.ProposeAsync(new Move(100))));

        await FailedCallSpec.FailsAsync(till.ProposeAsync(new Move(-1000)));

        Assert.Equal(300, await till.ProposeAsync(new Move(0)));
        foreach (int node in (int[])[1, 2, 3])
        {
            Assert.Equal(300, await cluster.System(node).GetRaftStream<Move>("till").QueryAsync(new Balance()));
        }
    }

    [Fact]
    public async Task Tenant_must_not_get_the_balance_of_one_that_has_left_the_node_or_is_still_there()
    {
        await using VirtualHosts cluster = new(1, host => host.Services.AddSingleton<Book>().AddRaftCatalog<Till, Move>("tills"));
        await cluster.StartAllAsync();
        RaftCatalog<Move> catalog = cluster[1].GetRequiredService<RaftCatalog<Move>>();
        await (await catalog.CreateAsync("gone")).ProposeAsync(new Move(100));
        await catalog.DeleteAsync("gone");
        await Task.Delay(TimeSpan.FromSeconds(5));
        CatalogStream<Move> first = await catalog.CreateAsync("first");
        Assert.Equal(300, await first.ProposeAsync(new Move(300)));

        await Assert.ThrowsAsync<TimeoutException>(() => catalog.CreateAsync("second"));

        Assert.True(cluster.HasLogged("it shares Book.Balance with stream tills/first"));
        Assert.Equal(300, await first.QueryAsync(new Balance()));
    }

    [Fact]
    public async Task Metric_outside_of_the_declared_state_must_be_named_and_stop_nothing()
    {
        await using VirtualHosts cluster = new(1, host => host.Services.AddSingleton<Book>(), akka => akka.WithRaftStream<Metered>("till"));
        await cluster.StartAllAsync();
        RaftStream<Move> till = cluster.System(1).GetRaftStream<Move>("till");
        await till.ProposeAsync(new Move(300));

        await FailedCallSpec.FailsAsync(till.ProposeAsync(new Move(-1000)));

        Assert.Equal(300, await till.ProposeAsync(new Move(0)));
        Assert.True(cluster.HasLogged("replays commands that change Book.Calls"));
    }

    private sealed record Calls : IQuery<long>;

    private sealed record Balance : IQuery<long>;

    private sealed class Book
    {
        public long Balance { get; set; }

        public long Calls { get; set; }
    }

    private sealed class Metered(IServiceProvider services) : IStateMachine<Move>, IApply<Move, int>, IAnswer<Calls, long>, ISnapshotOf<int>
    {
        private int _balance;

        public int Apply(Move command)
        {
            services.GetRequiredService<Book>().Calls++;
            return (_balance += command.By) >= 0 ? _balance : throw new InvalidOperationException();
        }

        public long Answer(Calls query) => services.GetRequiredService<Book>().Calls;

        public int Save() => _balance;

        public void Load(int state) => _balance = state;
    }

    private sealed class Till(Book book) : IStateMachine<Move>, IApply<Move, int>, IAnswer<Balance, long>, ISnapshotOf<long>
    {
        public int Apply(Move command) => (book.Balance += command.By) >= 0 ? (int)book.Balance : throw new InvalidOperationException();

        public long Answer(Balance query) => book.Balance;

        public long Save() => book.Balance;

        public void Load(long state) => book.Balance = state;
    }
}
