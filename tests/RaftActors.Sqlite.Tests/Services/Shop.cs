using Dapper;

namespace RaftActors.Sqlite.Tests.Services;

internal interface IShopCommand;

/// <summary>Returns the id of its row, which it writes before it checks the amount.</summary>
internal sealed record Sell(long Amount, string Note = "") : IShopCommand, ICommand<long>;

internal sealed record SellLater(long Amount, TimeSpan Delay) : IShopCommand, ICommand<bool>;

/// <summary>Writes a row, and then throws.</summary>
internal sealed record Poison : IShopCommand, ICommand<bool>;

internal sealed record Sold : IQuery<long>;

/// <summary>The sum of the column that version 2 adds.</summary>
internal sealed record Tax : IQuery<long>;

/// <summary>The application as it is deployed on one node.</summary>
/// <param name="Version">Version 2 adds a column.</param>
/// <param name="FailsToMigrate">The raise to version 2 throws when it is half done.</param>
/// <param name="Skew">Added to each amount, so that this member diverges.</param>
internal sealed record ShopBuild(int Version = 1, bool FailsToMigrate = false, long Skew = 0);

/// <summary>A state on disk that the container creates.</summary>
internal class Shop(ShopBuild build)
    : SqliteStateMachine,
        IStateMachine<IShopCommand>,
        ITimedApply<Sell, long>,
        ITimedApply<SellLater, bool>,
        IApply<Poison, bool>,
        IAnswer<Sold, long>,
        IAnswer<Tax, long>
{
    public override int StateMachineVersion => build.Version;

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous < 1)
        {
            Connection.Execute("CREATE TABLE sales (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL, note TEXT NOT NULL)");
        }

        if (previous < 2 && current >= 2)
        {
            Connection.Execute("ALTER TABLE sales ADD COLUMN tax INTEGER NOT NULL DEFAULT 0");
            Connection.Execute(build.FailsToMigrate ? "UPDATE misspelled SET tax = 1" : "UPDATE sales SET tax = 1");
        }
    }

    public long Apply(Sell command, IApplyContext context)
    {
        string sql = context.Version < 2
            ? "INSERT INTO sales (amount, note) VALUES (@Amount, @Note) RETURNING id"
            : "INSERT INTO sales (amount, note, tax) VALUES (@Amount, @Note, 100) RETURNING id";
        long id = Connection.ExecuteScalar<long>(sql, new { Amount = command.Amount + build.Skew, command.Note });
        return command.Amount > 0 ? id : throw new CommandRejectedException("The amount must be positive.");
    }

    public bool Apply(SellLater command, IApplyContext context)
    {
        context.Schedule("later", new Sell(command.Amount), command.Delay);
        return true;
    }

    public bool Apply(Poison command)
    {
        Connection.Execute("INSERT INTO sales (amount, note) VALUES (1000000, 'poison')");
        throw new InvalidOperationException("Poisoned.");
    }

    public long Answer(Sold query) => Connection.ExecuteScalar<long>("SELECT coalesce(sum(amount), 0) FROM sales");

    public long Answer(Tax query) => Connection.ExecuteScalar<long>("SELECT coalesce(sum(tax), 0) FROM sales");
}
