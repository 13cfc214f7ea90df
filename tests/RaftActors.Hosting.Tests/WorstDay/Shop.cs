using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Akka.Actor;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Coordination;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.WorstDay;

/// <summary>A service in virtual time with a database, leases, a catalog and backups. It calls <c>MigrateAsync</c> first.</summary>
internal sealed partial class Shop : IAsyncDisposable
{
    public const string Name = "shop";

    private readonly ConcurrentDictionary<int, (ActorSystem System, Task Start)> _starts = new();

    public Shop(int nodes = 3) => Hosts = new VirtualHosts(
        nodes,
        host =>
        {
            host.Configuration["Raft:BackupPath"] = Folder;
            host.Configuration["Raft:RestoreUntil"] = RestoreUntil;
            host.Configuration["Raft:HealEmptyDisks"] = $"{Heals}";
            host.Services.AddRaftDatabase(Name).AddHealthChecks();
            host.Services.AddRaftCatalog<Account, Deposit>("accounts");
        },
        akka => akka.WithRaftLease())
    {
        Timeouts = HostCluster.ProductDefaults,
        BeforeRun = MigrateAsync,
    };

    public VirtualHosts Hosts { get; }

    public string Folder => Hosts.Folder.File("backups");

    /// <summary>For the nodes that start from now on.</summary>
    public Func<DbContextOptions, ShopContext> Build { get; set; } = options => new ShopContext.First(options);

    /// <inheritdoc cref="Build"/>
    public string? RestoreUntil { get; set; }

    public bool Heals { get; init; } = true;

    public static string Now => Text(DateTimeOffset.UtcNow);

    public ShopContext On(int node) => Build(ShopContext.OptionsOf(Hosts[node], Name));

    public async Task<Shop> StartAsync()
    {
        await Hosts.StartAllAsync().WaitAsync(TimeSpan.FromMinutes(3));
        await Hosts.ReadyAsync();
        return this;
    }

    /// <summary>Starts nodes whose start-up code may wait for good, and gives them half a minute.</summary>
    public Task BeginAsync(params int[] nodes) => BeginAsync(nodes, join: false);

    /// <inheritdoc cref="BeginAsync(int[])"/>
    public async Task BeginAsync(int[] nodes, bool join)
    {
        foreach (int node in nodes)
        {
            _starts[node] = (null!, Task.Run(() => Hosts.StartAsync(node, join)));
        }

        await WaitAsync(30);
    }

    public bool HasStarted(int node) => _starts[node].Start.IsCompletedSuccessfully;

    /// <summary>Ends nodes, whether or not their hosts have started.</summary>
    public async Task EndAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            if (_starts.TryRemove(node, out (ActorSystem System, Task Start) start) && !start.Start.IsCompleted)
            {
                await start.System.Terminate();
                await start.Start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
        }

        await Hosts.StopAsync([.. nodes.Intersect(Hosts.Running)]);
    }

    public async Task SqlAsync(FormattableString sql)
    {
        await using ShopContext db = On(Hosts.Running.First());
        await db.Database.ExecuteSqlAsync(sql);
        await WaitAsync(0.01);
    }

    public async Task<string> ReadAsync(string value, int node = 1)
    {
        await using ShopContext db = On(node);
        return await db.Database.SqlQueryRaw<string>(string.Concat("SELECT (", value, ") AS Value")).SingleAsync();
    }

    public static string ReadFile(string path, string sql)
    {
        using SqliteConnection file = new($"Data Source={path};Pooling=false");
        file.Open();
        using SqliteCommand command = new(sql, file);
        return $"{command.ExecuteScalar()}";
    }

    public Task<(int Code, string Output)> ToolAsync(string words) => Hosts.RunToolAsync([.. words.Split(' '), "--system", Hosts.Name]);

    public Task<(int Code, string Output)> StatusAsync() =>
        ToolAsync($"status --json --nodes {string.Join(',', Hosts.Founders.Select(Hosts.Address))}");

    /// <summary>The end of <c>raftactors status</c> for all founders; empty if nothing is wrong.</summary>
    public async Task<string> DiagnoseAsync()
    {
        string output = (await StatusAsync()).Output;
        return output.IndexOf("Problem:", StringComparison.Ordinal) is >= 0 and var at ? output[at..] : "";
    }

    /// <summary>Pastes the command of a diagnosis that matches the pattern, with the confirmation that it asks for.</summary>
    public async Task<string> FollowAsync(string pattern)
    {
        string diagnosis = await DiagnoseAsync();
        Assert.True(Regex.IsMatch(diagnosis, pattern, RegexOptions.Singleline, TimeSpan.FromMinutes(1)), diagnosis);
        string[] words = NextCommand().Match(diagnosis).Groups[1].Value.Split(' ');
        (int Code, string Output) run = await Hosts.RunToolAsync(words);
        if (Confirmation().Match(run.Output) is { Success: true } asked)
        {
            run = await Hosts.RunToolAsync([.. words, "--confirm", asked.Groups[1].Value]);
        }

        Expect(run, 0);
        return run.Output;
    }

    /// <summary>Does what the diagnosis asks for former members, and then its command.</summary>
    public async Task RejoinAsync(params int[] nodes)
    {
        await EndAsync(nodes);
        Array.ForEach(nodes, Hosts.LoseDisk);
        await BeginAsync(nodes, join: true);
        await FollowAsync($"nodes add {string.Concat(nodes.Select(node => $".*--new {node}="))}");
    }

    public async ValueTask DisposeAsync()
    {
        await EndAsync([.. _starts.Keys]);
        await Hosts.DisposeAsync();
    }

    // Every run of the tool gets a file of its own.
    [GeneratedRegex(@"Next: +raftactors (.*) --config ")]
    private static partial Regex NextCommand();

    [GeneratedRegex("--confirm \"([^\"]+)\"")]
    private static partial Regex Confirmation();

    private async Task MigrateAsync(int node, IServiceProvider services)
    {
        _starts[node] = (services.GetRequiredService<ActorSystem>(), _starts.GetValueOrDefault(node).Start ?? Task.CompletedTask);
        await using ShopContext db = Build(ShopContext.OptionsOf(services, Name));
        await db.Database.MigrateAsync();
    }
}
