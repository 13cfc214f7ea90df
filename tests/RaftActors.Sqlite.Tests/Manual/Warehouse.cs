using Dapper;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Tests.Manual;

public interface IStockCommand;
public sealed record Receive(string Item, int Count) : IStockCommand, ICommand<long>;
public sealed record Ship(string Item, int Count) : IStockCommand, ICommand<long>;
public sealed record StockOf(string Item) : IQuery<long>;

public class Warehouse : SqliteStateMachine, IStateMachine<IStockCommand>,
    IApply<Receive, long>, IApply<Ship, long>, IAnswer<StockOf, long>
{
    public override void OnVersionRaised(int previous, int current) => Connection.Execute("""
        CREATE TABLE stock (item TEXT PRIMARY KEY, count INTEGER NOT NULL CHECK (count >= 0));
        CREATE TABLE shipments (id INTEGER PRIMARY KEY, item TEXT REFERENCES stock, count INTEGER, at DEFAULT CURRENT_TIMESTAMP);
        """);

    public long Apply(Receive command) => Connection.ExecuteScalar<long>(
        "INSERT INTO stock (item, count) VALUES (@Item, @Count) ON CONFLICT DO UPDATE SET count = count + @Count RETURNING count", command);

    public long Apply(Ship command)
    {
        long id = Connection.ExecuteScalar<long>("INSERT INTO shipments (item, count) VALUES (@Item, @Count) RETURNING id", command);
        try
        {
            Connection.Execute("UPDATE stock SET count = count - @Count WHERE item = @Item", command);
            return id;
        }
        catch (SqliteException e) when (e.SqliteErrorCode == 19) // a constraint
        {
            throw new CommandRejectedException($"Too few of {command.Item}."); // also undoes the shipment
        }
    }

    public long Answer(StockOf query) => Connection.ExecuteScalar<long>("SELECT count FROM stock WHERE item = @Item", query);
}

public sealed class SecondWarehouse : Warehouse
{
    public override int StateMachineVersion => 2;

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous < 1)
        {
            base.OnVersionRaised(previous, current);
        }

        if (previous < 2 && current >= 2)
        {
            Connection.Execute("""
                PRAGMA foreign_keys = OFF;
                CREATE TABLE new_stock (item TEXT PRIMARY KEY, count INTEGER NOT NULL CHECK (count BETWEEN 0 AND 1000));
                INSERT INTO new_stock SELECT item, min(count, 1000) FROM stock;
                DROP TABLE stock;
                ALTER TABLE new_stock RENAME TO stock;
                """);
        }
    }
}

public sealed class WarehouseInMemory : IStateMachine<IStockCommand>, ISnapshotOf<Dictionary<string, long>>,
    IApply<Receive, long>, IApply<Ship, long>, IAnswer<StockOf, long>
{
    private Dictionary<string, long> _stock = [];

    public long Apply(Receive command) => _stock[command.Item] = _stock.GetValueOrDefault(command.Item) + command.Count;

    public long Apply(Ship command) => Apply(new Receive(command.Item, -command.Count));

    public long Answer(StockOf query) => _stock.GetValueOrDefault(query.Item);

    public Dictionary<string, long> Save() => _stock;

    public void Load(Dictionary<string, long> state) => _stock = state;
}

public sealed class MovedWarehouse : Warehouse, IMovedFrom<WarehouseInMemory>
{
    public void Import(WarehouseInMemory machine) =>
        Connection.Execute("INSERT INTO stock (item, count) VALUES (@Key, @Value)", machine.Save());
}
