using System.Data.Common;
using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Persistence;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Costs;

/// <summary>
/// The budgets of a write, which are the table in docs/reference/performance.md. A count may differ a little from its budget, because any
/// change shifts the simulated schedule. If it is far below, lower the budget.
/// </summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class CostSpec(ITestOutputHelper output)
{
    private const int Many = 64;
    private const int Tenants = 16;

    // 128 bytes, as in the benchmarks.
    private static readonly Order Sample = new(123_456, 1_999, new string('x', 112));

    [Fact]
    public async Task Typed_write_must_keep_its_budget()
    {
        await using MeteredCluster cluster = new(
            host => host.Services.AddRaftStream<Order>("orders"), akka => akka.WithRaftStream<Orders>("orders"));
        RaftStream<Order> orders = cluster.Hosts[await cluster.StartAsync()].GetRequiredService<RaftStream<Order>>();

        await CheckAsync(cluster, "typed write", _ => orders.ProposeAsync(Sample));
    }

    [Fact]
    public async Task Write_through_a_client_must_keep_its_budget()
    {
        await using MeteredCluster cluster = new(streams: akka => akka.WithRaftStream<Orders>("orders"));
        await cluster.StartAsync();
        string[] members = [.. cluster.Hosts.Founders.Select(cluster.Hosts.Address)];
        IServiceProvider host = await cluster.StartClientAsync(akka => akka.WithRaftClient<Order>("orders", c => c.Members = members));
        IActorRef client = host.GetRequiredService<IRequiredActor<Order>>().ActorRef;

        await CheckAsync(cluster, "write through a `StreamClient`", _ => client.ProposeAsync(Sample));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Write_to_a_catalog_must_keep_its_budget()
    {
        await using MeteredCluster cluster = new(host => host.Services.AddRaftCatalog<Orders, Order>("orders"));
        RaftCatalog<Order> catalog = cluster.Hosts[await cluster.StartAsync()].GetRequiredService<RaftCatalog<Order>>();
        string[] names = [.. Enumerable.Range(0, Tenants).Select(n => $"tenant{n}")];
        await Task.WhenAll(names.Select(name => catalog.CreateAsync(name)));
        int turn = 0;

        await CheckAsync(cluster, "write to a catalog", async _ =>
            await (await catalog.FindAsync(names[turn++ % Tenants]))!.ProposeAsync(Sample));
    }

    // The second shows what Akka.Persistence and its serializer cost with any journal.
    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("persisted event", "")]
    [InlineData("event that is only serialized", CeilingJournal.PluginId)]
    public async Task Persisted_event_must_keep_its_budget(string kind, string journal)
    {
        await using MeteredCluster cluster = new(
            streams: akka => akka.WithRaftPersistence().AddHocon(CeilingJournal.Plugin, HoconAddMode.Append));
        ActorSystem system = cluster.Hosts.System(await cluster.StartAsync());
        IActorRef[] actors =
            [.. Enumerable.Range(0, Many).Select(n => system.ActorOf(Props.Create(() => new Customer($"customer{n}", journal))))];

        await CheckAsync(cluster, kind, client => actors[client].Ask<bool>(Sample));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("transaction that writes", "UPDATE t1 SET number = number + 1 WHERE id = 1")]
    [InlineData("transaction that reads", "SELECT number FROM t1 WHERE id = 1")]
    public async Task Transaction_must_keep_its_budget_with_100_tables(string kind, string sql)
    {
        await using MeteredCluster cluster = new(streams: akka => akka.WithRaftStream<RaftDatabase>("shop"));
        await cluster.StartAsync();
        RaftDataSource[] nodes = [.. cluster.Hosts.Founders.Select(node => new RaftDataSource("shop", cluster.Hosts[node]))];
        await TransactAsync(nodes[0], string.Concat(Enumerable.Range(1, 100).Select(table =>
            $"CREATE TABLE t{table} (id INTEGER PRIMARY KEY AUTOINCREMENT, number); INSERT INTO t{table} VALUES (1, 0);")));

        await CheckAsync(cluster, kind, client => TransactAsync(nodes[client % nodes.Length], sql), writesOfMany: 10);
    }

    private static async Task TransactAsync(RaftDataSource node, string sql)
    {
        await using DbConnection connection = await node.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteScalarAsync();
        await transaction.CommitAsync();
    }

    private static IEnumerable<double> BudgetOf(string kind, int clients) =>
        File.ReadLines(Path.Combine(Repository.Root, "docs/reference/performance.md"))
            .Single(line => line.StartsWith($"| {kind} | {clients} |", StringComparison.Ordinal))
            .Split('|', StringSplitOptions.RemoveEmptyEntries)[2..].Select(cell => double.Parse(cell, CultureInfo.InvariantCulture));

    private async Task CheckAsync(MeteredCluster cluster, string kind, Func<int, Task> write, int writesOfMany = 50)
    {
        foreach ((int clients, int writesEach) in new[] { (Many, writesOfMany), (1, 200) })
        {
            Cost cost = await cluster.MeasureAsync(clients, writesEach, write);
            output.WriteLine($"A {kind} with {clients} clients costs {cost}.\n{cluster.Messages}");
            foreach (((string name, double count), double budget) in cost.Parts.Zip(BudgetOf(kind, clients)))
            {
                // The budget of bytes is for code that the JIT compiler has not optimized yet.
                (double least, double most) = (name == "bytes" ? 0.4 : 0.6, 1.1);
                Assert.True(
                    count >= least * budget && count <= most * budget,
                    $"A {kind} with {clients} clients costs {count:#,0.###} {name}, and its budget is {budget}.\n{cluster.Messages}");
            }
        }
    }

    public sealed record Order(long Customer, long Amount, string Text) : ICommand<long>;

    public sealed class Orders : IStateMachine<Order>, IApply<Order, long>
    {
        private long _count;

        public long Apply(Order command) => ++_count;
    }

    private sealed class Customer : ReceivePersistentActor
    {
        public Customer(string id, string journal)
        {
            JournalPluginId = journal;
            PersistenceId = id;
            Command<Order>(order => Persist(new Tagged(order, ["orders"]), _ => Sender.Tell(true)));
        }

        public override string PersistenceId { get; }
    }
}
