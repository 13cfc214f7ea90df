using System.Buffers.Text;
using System.Runtime.InteropServices;
using Dapper;
using RaftActors;
using RaftActors.Sqlite;

namespace LargeState;

/// <summary>Adds an order, and returns its ID.</summary>
public sealed record Place(Order Order) : IOrderCommand, ICommand<long>;

/// <summary>A short query: one row by its key.</summary>
public sealed record ItemsOf(int Id) : IQuery<int>;

/// <summary>A long query: it scans the table once for each of the first orders, to rank them.</summary>
public sealed record Report(int Orders) : IQuery<long>;

/// <summary>Orders in SQLite. postgresql.py has the same table and statements.</summary>
public sealed class OrderTable
    : SqliteStateMachine, IStateMachine<IOrderCommand>, IApply<Place, long>, IApply<Change, bool>, IApply<Fill, bool>, IApply<MoveItem, bool>,
    IAnswer<LastId, long>, IAnswer<ItemCount, long>, IAnswer<ItemsOf, int>, IAnswer<Report, long>
{
    // With it, four rows fill a page of 4 KiB.
    private const int DetailsLength = 900;

    public override void OnVersionRaised(int previous, int current) => Connection.Execute("""
        CREATE TABLE orders (
            id INTEGER PRIMARY KEY, customer TEXT NOT NULL, total NUMERIC NOT NULL, items INTEGER NOT NULL, address TEXT NOT NULL,
            details TEXT)
        """);

    public long Apply(Place command) => Connection.ExecuteScalar<long>(
        "INSERT INTO orders (customer, total, items, address) VALUES (@Customer, @Total, @Items, @Address) RETURNING id", command.Order);

    public bool Apply(Change command) => Connection.Execute(
        "UPDATE orders SET customer = @Customer, total = @Total, items = @Items, address = @Address WHERE id = @Id",
        new { command.Id, command.Order.Customer, command.Order.Total, command.Order.Items, command.Order.Address }) == 1;

    public bool Apply(Fill command)
    {
        byte[] details = RandomText(command.FirstId, command.Count * DetailsLength);
        const string Sql = """
            WITH RECURSIVE ids (id) AS (SELECT @FirstId UNION ALL SELECT id + 1 FROM ids WHERE id + 1 < @FirstId + @Count)
            INSERT INTO orders
            SELECT id, 'Customer ' || (1000000 + id * 7919 % 9000000), (100 + id * 104729 % 99900) / 100.0, 1 + id % 19,
                (1 + id * 31 % 999) || ' Station Road, ' || (10000 + id * 613 % 90000) || ' Springfield',
                CAST(substr(@details, 1 + (id - @FirstId) * @DetailsLength, @DetailsLength) AS TEXT)
            FROM ids
            """;
        return Connection.Execute(Sql, new { command.FirstId, command.Count, details, DetailsLength }) == command.Count;
    }

    public bool Apply(MoveItem command)
    {
        const string Sql = "UPDATE orders SET items = items + @By WHERE id = @Id RETURNING items";
        Connection.QuerySingle<int>(Sql, new { Id = command.From, By = -1 });
        Connection.QuerySingle<int>(Sql, new { Id = command.To, By = 1 });
        return true;
    }

    public long Answer(ItemCount query) => Connection.ExecuteScalar<long>("SELECT sum(items) FROM orders");

    public int Answer(ItemsOf query) => Connection.QuerySingle<int>("SELECT items FROM orders WHERE id = @Id", query);

    public long Answer(Report query) => Connection.ExecuteScalar<long>(
        "SELECT sum((SELECT count(*) FROM orders b WHERE b.total > a.total)) FROM orders a WHERE a.id <= @Orders", query);

    public long Answer(LastId query) => Connection.ExecuteScalar<long>("SELECT coalesce(max(id), 0) FROM orders");

    /// <summary>No layer can compress this away. It uses SplitMix64, because a seeded <see cref="Random"/> would slow the fill.</summary>
    private static byte[] RandomText(int seed, int length)
    {
        byte[] text = new byte[length];
        ulong state = (ulong)seed << 32;
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(text.AsSpan()))
        {
            word = state += 0x9E3779B97F4A7C15;
            word = (word ^ (word >> 30)) * 0xBF58476D1CE4E5B9;
            word = (word ^ (word >> 27)) * 0x94D049BB133111EB;
            word ^= word >> 31;
        }

        Base64.EncodeToUtf8InPlace(text, length / 4 * 3, out _);
        return text;
    }
}
