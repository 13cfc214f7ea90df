using System.Collections.Concurrent;
using System.Globalization;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary>The line of Hosting that imports a database, left in for the whole life of a service.</summary>
public sealed class HostedImportSpec : IAsyncLifetime
{
    public const string Sales = """
        CREATE TABLE sales (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL, note TEXT NOT NULL);
        INSERT INTO sales VALUES (1, 1, ''), (2, 10, '');
        """;

    private readonly ConcurrentDictionary<int, string> _files = new();
    private readonly AsyncLocal<string> _file = new();
    private HostCluster _cluster = null!;
    private ShopBuild _build = new();
    private int _version = 1;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task File_must_be_imported_once_and_later_migrations_must_run()
    {
        Create(1);
        _build = new ShopBuild(Version: 2);
        Give(Sales, 1);
        await _cluster.StartAsync(1);
        await Poll.UntilAsync(async () => (await Member(1).GetStatusAsync()).EffectiveVersion == 2);
        await SellAsync(1, 100);
        Assert.Equal(102, await Shop(1).QueryAsync(new Tax()));
        Assert.False(_cluster.HasLogged("", Akka.Event.LogLevel.WarningLevel), string.Join('\n', _cluster.Log));

        await _cluster.StopAsync(1);
        await _cluster.StartAsync(1);
        Assert.Equal(111, await SoldAsync(1));
        await _cluster.WarnedAsync("because the stream exists already");

        await _cluster.StopAsync(1);
        File.Delete(_files[1]);
        await _cluster.StartAsync(1);
        Assert.Equal(111, await SoldAsync(1));
        Assert.Equal("store", Path.GetFileName(Assert.Single(Directory.GetDirectories(StateOf(1)))));
    }

    [Fact]
    public async Task Only_founder_must_not_start_until_it_has_a_file_that_can_be_imported()
    {
        Create(1);
        await FailsAsync("did not exist");
        Give($"{Sales} CREATE TABLE _raft (x);", 1);
        await FailsAsync("table _raft");
        Give("CREATE TABLE other (x)", 1);
        _version = 2;
        await FailsAsync("allows 0 to 1");

        // What a crash in the middle leaves.
        Directory.CreateDirectory(Path.Combine(StateOf(1), "import"));
        await File.WriteAllTextAsync(Path.Combine(StateOf(1), "import", "state.db"), "half");
        _version = 0;
        await _cluster.StartAsync(1);
        await Shop(1).ProposeAsync(new Sell(5));
        Assert.Equal(5, await SoldAsync(1));
        Assert.Equal("store", Path.GetFileName(Assert.Single(Directory.GetDirectories(StateOf(1)))));

        async Task FailsAsync(string text) =>
            Assert.Contains(text, (await Assert.ThrowsAnyAsync<Exception>(() => _cluster.StartAsync(1))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nodes_without_the_file_must_wait_for_it_and_empty_nodes_must_not_import_again()
    {
        Create(3);
        await Task.WhenAll(_cluster.StartAsync(1), _cluster.StartAsync(2));
        await _cluster.WarnedAsync("waits for a node that has its data");
        Give(Sales, 3);
        await _cluster.StartAsync(3);
        await SellAsync(1, 100);
        Assert.Equal(111, await SoldAsync(2));

        // A majority has the file and empty disks, while the node with the data is down.
        await _cluster.StopAllAsync();
        Directory.Delete(_cluster.DataOf(1), recursive: true);
        Directory.Delete(_cluster.DataOf(3), recursive: true);
        Give(Sales, 1);
        await Task.WhenAll(_cluster.StartAsync(1), _cluster.StartAsync(3));
        await Member(1).UntilAsync(status => status.HealthReason?.EndsWith("; node 2 has not answered", StringComparison.Ordinal) == true);
        await _cluster.StartAsync(2);
        await Poll.UntilAsync(() => Logged("because the stream exists already") == 2);
        Assert.Equal(1, Logged(": imported "));

        int Logged(string text) => _cluster.Log.Count(line => $"{line.Message}".Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Founders_with_different_files_must_never_answer_differently()
    {
        Create(3);
        Give(Sales, 1, 2);
        Give($"{Sales} UPDATE sales SET amount = 0;", 3);
        await _cluster.StartAllAsync();

        // Node 3 is another history, unless it was slow enough to find the stream founded, or so fast that the others did.
        await Poll.UntilAsync(() => _cluster.HasLogged("separately founded") || _cluster.HasLogged("because the stream exists already"));
        await Poll.UntilAsync(async () => (await ReadyAsync()).Length >= 2);
        Assert.Single((await Task.WhenAll((await ReadyAsync()).Select(SoldAsync))).Distinct());

        async Task<int[]> ReadyAsync() =>
        [
            .. (await Task.WhenAll(_cluster.Running.Select(node => Member(node).GetStatusAsync())))
                .Where(status => status.IsReady).Select(status => (int)status.Node.Value),
        ];
    }

    private void Create(int founders) => _cluster = new HostCluster(
        founders,
        builder =>
        {
            builder.Services.AddSingleton(_build);
            _file.Value = FileOf(int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture));
        },
        Declare)
    {
        Timeouts = InProcessCluster.QuickElections,
    };

    private void Declare(AkkaConfigurationBuilder akka)
    {
        string file = _file.Value!;
        if (_version == 1)
        {
            akka.WithRaftStream<Shop>("shop", stream => stream.ImportFrom(file, version: 1));
        }
        else
        {
            akka.WithRaftStream<Shop>("shop", stream => stream.ImportFrom(file, _version));
        }
    }

    private string FileOf(int node) => _files.GetOrAdd(node, _cluster.Folder.File($"shop-{node}.db"));

    private void Give(string sql, params int[] nodes) => Array.ForEach(nodes, node =>
    {
        File.Delete(FileOf(node));
        Music.Create(FileOf(node), sql);
    });

    private string StateOf(int node) => Directory.GetDirectories(Path.Combine(_cluster.DataOf(node), "state")).Single();

    private RaftStream Member(int node) => _cluster.System(node).GetRaftStream("shop");

    private RaftStream<IShopCommand> Shop(int node) => _cluster.System(node).GetRaftStream<IShopCommand>("shop");

    private Task SellAsync(int node, long amount) => Shop(node).WriteAsync<IShopCommand, object?>(new Sell(amount));

    private Task<long> SoldAsync(int node) => Elections.RetryAsync(() => Shop(node).QueryAsync(new Sold()));
}
