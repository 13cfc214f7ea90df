using Dapper;
using Microsoft.EntityFrameworkCore;
using RaftActors;
using RaftActors.Sqlite;

namespace Library;

public sealed record Buy(string Title, decimal Price, int Copies) : ICommand<Guid>;
public sealed record AllBooks : IQuery<List<Book>>;

public sealed class Book
{
    public Guid Id { get; set; }
    public string Title { get; set; } = "";
    public decimal Price { get; set; }
    public DateTime At { get; set; }
}

public sealed class Context(DbContextOptions<Context> options) : DbContext(options)
{
    public DbSet<Book> Books => Set<Book>();
}

/// <summary>It was a DbContextStateMachine, and is ported by the steps of the changelog. With no copies, a command throws.</summary>
public sealed class Shelves : SqliteStateMachine, IStateMachine<Buy>, ITimedApply<Buy, Guid>, IAnswer<AllBooks, List<Book>>
{
    // From "dotnet ef dbcontext script".
    public override void OnVersionRaised(int previous, int current) => Connection.Execute("""
        CREATE TABLE "Books" (
            "Id" TEXT NOT NULL CONSTRAINT "PK_Books" PRIMARY KEY,
            "Title" TEXT NOT NULL,
            "Price" TEXT NOT NULL,
            "At" TEXT NOT NULL
        );
        """);

    public Guid Apply(Buy command, IApplyContext context)
    {
        Book book = new() { Id = NewGuid(), Title = command.Title, Price = command.Price / command.Copies, At = context.Now.UtcDateTime };
        Connection.Execute("INSERT INTO Books VALUES (@Id, @Title, @Price, @At)", book);
        return book.Id;
    }

    public List<Book> Answer(AllBooks query)
    {
        using Context db = new(new DbContextOptionsBuilder<Context>().UseSqlite(Connection).Options);
        return [.. db.Books.AsNoTracking().OrderBy(book => book.Price)];
    }
}

public sealed record Charge(string Who, long Cents, long Parts) : ICommand<long>;
public sealed record AllFees : IQuery<List<string>>;

public sealed class FeeState
{
    public FeeState() => Names = Owed.Keys;

    public Dictionary<string, long> Owed { get; } = [];
    public ICollection<string> Names { get; }
}

/// <summary>In memory, with a view of a dictionary. With no parts, a command throws after its change.</summary>
public sealed class Fees : IStateMachine<Charge>, IApply<Charge, long>, IAnswer<AllFees, List<string>>, ISnapshotOf<FeeState>
{
    private FeeState _state = new();

    public long Apply(Charge command) => (_state.Owed[command.Who] = _state.Owed.GetValueOrDefault(command.Who) + command.Cents) / command.Parts;

    public List<string> Answer(AllFees query) => [.. _state.Names.Order(StringComparer.Ordinal).Select(name => $"{name}={_state.Owed[name]}")];

    public FeeState Save() => _state;

    public void Load(FeeState state) => _state = state;
}

public sealed record Visit(string Room) : ICommand<long>;
public sealed record AllVisits : IQuery<long>;

public sealed class Visits : IStateMachine<Visit>, IApply<Visit, long>, IAnswer<AllVisits, long>, ISnapshotOf<Dictionary<string, long>>
{
    private Dictionary<string, long> _counts = [];

    public long Apply(Visit command) => _counts[command.Room] = _counts.GetValueOrDefault(command.Room) + 1;

    public long Answer(AllVisits query) => _counts.Values.Sum();

    public Dictionary<string, long> Save() => _counts;

    public void Load(Dictionary<string, long> state) => _counts = state;
}

public sealed class VisitsOnDisk : SqliteStateMachine, IStateMachine<Visit>, IApply<Visit, long>, IAnswer<AllVisits, long>, IMovedFrom<Visits>
{
    public override void OnVersionRaised(int previous, int current) =>
        Connection.Execute("CREATE TABLE visits (room TEXT PRIMARY KEY, count INTEGER NOT NULL) WITHOUT ROWID");

    public void Import(Visits machine) => Connection.Execute("INSERT INTO visits VALUES (@Key, @Value)", machine.Save());

    public long Apply(Visit command) =>
        Connection.ExecuteScalar<long>("INSERT INTO visits VALUES (@Room, 1) ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count", command);

    public long Answer(AllVisits query) => Connection.ExecuteScalar<long>("SELECT coalesce(sum(count), 0) FROM visits");
}
