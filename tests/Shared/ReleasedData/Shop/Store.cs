using Dapper;
using RaftActors;
using RaftActors.Sqlite;

namespace Shop;

public interface IStoreCommand;
public sealed record Stock(string Sku, string Name, long Cents, long Count) : IStoreCommand, ICommand<long>;
public sealed record Place(string Customer, string Sku, long Count, int PayWithinSeconds) : IStoreCommand, ICommand<long>;
public sealed record Pay(long Order) : IStoreCommand;
public sealed record Expire(long Order) : IStoreCommand;
[RequiresVersion(2)] public sealed record Annotate(long Order, string Note) : IStoreCommand;

public sealed record Placed(long Order, string Customer, decimal Total) : IRaftEvent;
public sealed record Closed(long Order, string State) : IRaftEvent;

public sealed record Products(string? Search) : IQuery<List<Product>>;
public sealed record Orders : IQuery<List<Order>>;
public sealed record Product(string Sku, string Name, long Cents, long Count);

public sealed class Order
{
    public long Id { get; set; }
    public string Customer { get; set; } = "";
    public string Sku { get; set; } = "";
    public long Count { get; set; }
    public string State { get; set; } = "";
    public string At { get; set; } = "";
    public string Code { get; set; } = "";
    public string? Note { get; set; }
}

public sealed class Store : SqliteStateMachine, IStateMachine<IStoreCommand>, IApply<Stock, long>, ITimedApply<Place, long>, ITimedApply<Pay>,
    ITimedApply<Expire>, IApply<Annotate>, IAnswer<Products, List<Product>>, IAnswer<Orders, List<Order>>
{
#if FIRST
    public override int StateMachineVersion => 1;
#else
    public override int StateMachineVersion => 2;
#endif

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous < 1)
        {
            Connection.Execute("""
                CREATE TABLE products (sku TEXT PRIMARY KEY, name TEXT NOT NULL, cents INTEGER NOT NULL, count INTEGER NOT NULL CHECK (count >= 0)) WITHOUT ROWID;
                CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, customer TEXT NOT NULL, sku TEXT NOT NULL REFERENCES products,
                    count INTEGER NOT NULL CHECK (count > 0), state TEXT DEFAULT 'open', at TEXT DEFAULT CURRENT_TIMESTAMP, code TEXT DEFAULT (hex(randomblob(4))));
                """);
        }

        if (previous < 2 && current >= 2)
        {
            Connection.Execute("""
                ALTER TABLE orders ADD COLUMN note TEXT;
                CREATE INDEX orders_by_customer ON orders (customer);
                CREATE VIRTUAL TABLE names USING fts5(sku, name);
                INSERT INTO names SELECT sku, name FROM products ORDER BY sku;
                CREATE TRIGGER named AFTER INSERT ON products BEGIN INSERT INTO names VALUES (new.sku, new.name); END;
                """);
        }
    }

    public long Apply(Stock command) => Connection.ExecuteScalar<long>(
        "INSERT INTO products VALUES (@Sku, @Name, @Cents, @Count) ON CONFLICT DO UPDATE SET count = count + @Count RETURNING count", command);

    public long Apply(Place command, IApplyContext context)
    {
        long id = Connection.ExecuteScalar<long>("INSERT INTO orders (customer, sku, count) VALUES (@Customer, @Sku, @Count) RETURNING id", command);
        long cents = Connection.ExecuteScalar<long?>("UPDATE products SET count = count - @Count WHERE sku = @Sku AND count >= @Count RETURNING cents", command)
            ?? throw new CommandRejectedException($"Too few of {command.Sku}.");
        context.Schedule($"order/{id}", new Expire(id), TimeSpan.FromSeconds(Math.Max(1, command.PayWithinSeconds)));
        context.Emit(new Placed(id, command.Customer, cents * command.Count / 100m));
        return id;
    }

    public void Apply(Pay command, IApplyContext context) => Close(command.Order, "paid", context);

    public void Apply(Expire command, IApplyContext context)
    {
        Close(command.Order, "expired", context);
        Connection.Execute("UPDATE products SET count = products.count + o.count FROM orders o WHERE o.id = @Order AND o.sku = products.sku", command);
    }

    public void Apply(Annotate command) => Connection.Execute("UPDATE orders SET note = @Note WHERE id = @Order", command);

    public List<Product> Answer(Products query) => Connection.Query<Product>(query.Search is null
        ? "SELECT * FROM products ORDER BY sku"
        : "SELECT * FROM products WHERE sku IN (SELECT sku FROM names WHERE names MATCH @Search) ORDER BY sku", query).AsList();

    public List<Order> Answer(Orders query) => Connection.Query<Order>("SELECT * FROM orders ORDER BY id").AsList();

    private void Close(long id, string state, IApplyContext context)
    {
        if (Connection.Execute("UPDATE orders SET state = @state WHERE id = @id AND state = 'open'", new { id, state }) == 0)
        {
            throw new CommandRejectedException($"Order {id} is not open.");
        }

        context.Cancel($"order/{id}");
        context.Emit(new Closed(id, state));
    }
}
