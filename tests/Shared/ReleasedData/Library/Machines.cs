using Dapper;
using Microsoft.EntityFrameworkCore;
using RaftActors;
using RaftActors.EntityFrameworkCore;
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

/// <summary>EF Core. With no copies, a command throws after it has saved.</summary>
public sealed class Shelves : DbContextStateMachine<Context>, IStateMachine<Buy>, ITimedApply<Buy, Guid>, IAnswer<AllBooks, List<Book>>
{
    public Guid Apply(Buy command, IApplyContext context)
    {
        Book book = new() { Title = command.Title, At = context.Now.UtcDateTime };
        Db.Books.Add(book);
        Db.SaveChanges();
        book.Price = command.Price / command.Copies;
        Db.SaveChanges();
        return book.Id;
    }

    public List<Book> Answer(AllBooks query) => [.. Db.Books.AsNoTracking().OrderBy(book => book.Price)];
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
