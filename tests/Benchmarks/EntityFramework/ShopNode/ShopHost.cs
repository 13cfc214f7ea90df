using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Peers;
using RaftActors;
using RaftActors.Protocol;

namespace Shop;

/// <summary>The loads, which are the same for all providers. Each operation has a scope and a context of its own.</summary>
internal sealed class ShopHost(IServiceProvider services, RaftStream? member, WebOrders web, Action<string> connect) : IMeasuredNode
{
    // The orders that the table starts with. Reads and transactions choose among them.
    private const int Filled = 100_000;
    private const int MaxClients = 64;

    public static int AnyKey() => Random.Shared.Next(Filled) + 1;

    public static Order Checked(Order? order, int key) =>
        order?.Customer == $"Customer {key}" ? order : throw new InvalidOperationException($"Order {key} is missing or wrong.");

    public Task<long> EntriesAsync() => throw new NotSupportedException();

    public Func<ValueTask> Writer(int bytes) => throw new NotSupportedException();

    public async Task<NodeState> StateAsync() => member is not null && await member.GetStatusAsync() is var status
        ? new(status.Role == Role.Leader, status.Term.Value, status.CommitIndex.Value, status.AppliedIndex.Value)
        : default;

    public Task<string>? AnswerAsync(string command) => command.Split(' ', 2) switch
    {
        ["create"] => InScopeAsync(CreateAsync),

        // What the loads have added to the database.
        ["count"] => InScopeAsync(CountAsync),

        // How many of those lines this process has added for HTTP requests.
        ["added"] => Task.FromResult($"{web.AddedLines}"),

        // Later contexts of Npgsql use this connection string.
        ["connect", var connection] => Task.FromResult(Connect(connection)),

        // KIND FIRST CLIENTS SECONDS. Each client has a number, from FIRST on, and one operation in flight.
        ["run", var load] when load.Split(' ') is [var kind, var first, var clients, var seconds] =>
            RunAsync(kind, NumberOf(first), NumberOf(clients), double.Parse(seconds, CultureInfo.InvariantCulture)),

        // ROWS CHARACTERS. One save of so many orders, each with an address of that length.
        ["import", var size] when size.Split(' ') is [var rows, var characters] =>
            InScopeAsync(db => ImportAsync(db, NumberOf(rows), NumberOf(characters))),
        _ => null,
    } is { } answer ? ControlServer.ReportAsync(answer) : null;

    private static int NumberOf(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static async Task<string> CreateAsync(ShopContext db)
    {
        await db.Database.EnsureCreatedAsync();
        foreach (string table in ShopContext.NoteTables)
        {
            db.Set<Note>(table).Add(new Note { Author = "Greta", Title = table, WrittenAt = DateTime.UtcNow });
        }

        await db.SaveChangesAsync();
        int orders = await db.Database.ExecuteSqlAsync(
            $"""
            INSERT INTO "Orders" ("Customer", "Address", "Total", "PlacedAt", "Revision")
            WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {Filled})
            SELECT 'Customer ' || n, n || ' Station Road, 12345 Springfield', 12.5, CURRENT_TIMESTAMP, 0 FROM numbers
            """);
        return JsonSerializer.Serialize(new { ops = orders, secs = 1, errors = 0 });
    }

    private static async Task<string> CountAsync(ShopContext db) => JsonSerializer.Serialize(new
    {
        orders = await db.Orders.CountAsync() - Filled,
        lines = await db.Lines.CountAsync(),
        revisions = await db.Orders.SumAsync(order => order.Revision),
    });

    private static async Task<string> ImportAsync(ShopContext db, int rows, int characters)
    {
        string address = new('a', characters);
        db.Orders.AddRange(Enumerable.Range(0, rows).Select(n => new Order { Customer = $"Imported {n}", Address = address }));
        long start = Stopwatch.GetTimestamp();
        int saved = await db.SaveChangesAsync();
        return JsonSerializer.Serialize(new { ops = saved, secs = Stopwatch.GetElapsedTime(start).TotalSeconds, errors = 0 });
    }

    private static void AddOrder(ShopContext db, int lines)
    {
        int number = Random.Shared.Next(1_000_000);
        Order order = new()
        {
            Customer = $"Greta {number}",
            Address = $"{number} Station Road, 12345 Springfield",
            Total = number / 100m,
            PlacedAt = DateTime.UtcNow,
        };
        for (int line = 1; line <= lines; line++)
        {
            order.Lines.Add(new OrderLine { Product = $"Product {number + line}", Quantity = line });
        }

        db.Orders.Add(order);
    }

    private static Task<int> SaveAsync(ShopContext db, int lines)
    {
        AddOrder(db, lines);
        return db.SaveChangesAsync();
    }

    private static async Task<int> ReadAsync(ShopContext db, int key)
    {
        Checked(await db.Orders.FindAsync(key), key);
        return 0;
    }

    private static async Task<int> ScanAsync(ShopContext db, int key) =>
        await db.Orders.AnyAsync(order => order.Id <= Filled && order.Customer == $"Customer {key}")
            ? 0
            : throw new InvalidOperationException($"Order {key} is missing.");

    /// <summary>Changes up to a thousand orders, which fills the WAL quickly.</summary>
    private static Task<int> RepriceAsync(ShopContext db, int key) => db.Orders.Where(order => order.Id >= key && order.Id < key + 1000)
        .ExecuteUpdateAsync(order => order.SetProperty(o => o.Total, key / 100m));

    private static async Task<int> ReviseAsync(ShopContext db, int key)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        Checked(await db.Orders.FindAsync(key), key).Revision++;
        int rows = await db.SaveChangesAsync();
        await transaction.CommitAsync();
        return rows;
    }

    private static async Task<int> InspectAsync(ShopContext db, int key)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        Checked(await db.Orders.FindAsync(key), key);
        await transaction.CommitAsync();
        return 0;
    }

    private static int Save(ShopContext db)
    {
        AddOrder(db, lines: 0);
        return db.SaveChanges();
    }

    private static int Read(ShopContext db, int key)
    {
        Checked(db.Orders.Find(key), key);
        return 0;
    }

    /// <summary>Runs it from the thread pool's global queue, as a web server runs a request to a synchronous controller.</summary>
    private static Task<int> QueueAsync(Func<int> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Default);

    /// <summary>The operation of one client. It returns the number of rows that it has written.</summary>
    private static Func<ShopContext, Task<int>> OperationOf(string kind, int client) => kind switch
    {
        "save" => db => SaveAsync(db, lines: 0),
        "parent" => db => SaveAsync(db, lines: 3),
        "read" => db => ReadAsync(db, AnyKey()),
        "mix" => db => Random.Shared.Next(10) == 0 ? SaveAsync(db, lines: 0) : ReadAsync(db, AnyKey()),

        // No two clients have a row in common.
        "transaction" => db => ReviseAsync(db, (Random.Shared.Next(Filled / MaxClients) * MaxClients) + client + 1),
        "reading-transaction" => db => InspectAsync(db, AnyKey()),

        // A search without an index takes milliseconds, so these reads always overlap.
        "scan" => db => ScanAsync(db, AnyKey()),
        "reprice" => db => RepriceAsync(db, AnyKey()),
        "blocking-save" => db => QueueAsync(() => Save(db)),
        "blocking-read" => db => QueueAsync(() => Read(db, AnyKey())),
        _ => throw new ArgumentException($"There is no load '{kind}'.", nameof(kind)),
    };

    private string Connect(string connection)
    {
        connect(connection);
        return "ok";
    }

    private async Task<T> InScopeAsync<T>(Func<ShopContext, Task<T>> work)
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        return await work(scope.ServiceProvider.GetRequiredService<ShopContext>());
    }

    private async Task<string> RunAsync(string kind, int first, int clients, double seconds)
    {
        (int next, long rows) = (first - 1, 0);
        string result = await new Load(Client, seconds, 0).RunAsync(clients);
        return $"{result[..^1]},\"rows\":{rows},\"threads\":{ThreadPool.ThreadCount}}}";

        Func<ValueTask> Client()
        {
            Func<ShopContext, Task<int>> operation = OperationOf(kind, Interlocked.Increment(ref next));
            return async () =>
            {
                int written = await InScopeAsync(operation);
                Interlocked.Add(ref rows, written);
            };
        }
    }
}
