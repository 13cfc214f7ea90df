using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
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
    private string? _other;

    /// <summary>Null to declare the stream without an import.</summary>
    private int? _version = 1;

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

    [Theory]
    [InlineData("UPDATE sales SET amount = 0;", 1)]
    [InlineData("PRAGMA user_version = 7;", 1)]
    [InlineData("", 0)]
    public async Task Founders_with_different_files_must_refuse_until_those_are_corrected(string change, int version)
    {
        Create(3);
        Give(Sales, 1);
        Give(Sales + change, 2, 3);
        await _cluster.StartAsync(1);
        _version = version;
        await Task.WhenAll(_cluster.StartAsync(2), _cluster.StartAsync(3));

        const string Named = "different files to import \\(node 1: 2 rows, version 1.*; nodes 2,3: 2 rows.*Replace or remove";
        foreach (int node in _cluster.Founders)
        {
            StreamStatus status = await Member(node).UntilAsync(status => Regex.IsMatch(status.HealthReason ?? "", Named));
            Assert.Equal((false, Term.Zero), (status.IsReady, status.Term));
        }

        Assert.Matches(Named, (await _cluster.DiagnoseAsync())!.Problem);
        await _cluster.WarnedAsync("different files to import");

        // The same content in other bytes, and no file at all.
        await _cluster.StopAsync(2, 3);
        Give($"PRAGMA page_size = 512; CREATE TABLE dropped (x); {Sales} DROP TABLE dropped;", 2);
        File.Delete(FileOf(3));
        _version = 1;
        await Task.WhenAll(_cluster.StartAsync(2), _cluster.StartAsync(3));
        await SellAsync(3, 100);
        Assert.Equal((long[])[111, 111, 111], await Task.WhenAll(_cluster.Founders.Select(SoldAsync)));
        await Poll.UntilAsync(async () => await _cluster.DiagnoseAsync() is null);
    }

    [Fact]
    public async Task File_that_is_replaced_after_the_comparison_must_not_be_imported()
    {
        Create(2);
        Give(Sales, 1);
        Give($"{Sales} DELETE FROM sales;", 2);
        await _cluster.StartAllAsync();
        await Member(1).UntilAsync(status => status.HealthReason?.Contains("different files", StringComparison.Ordinal) == true);

        Give($"{Sales} INSERT INTO sales VALUES (3, 100, '');", 1);
        await _cluster.StopAsync(2);
        Give(Sales, 2);
        await _cluster.StartAsync(2);

        // Node 2 may have imported what both had agreed on. Either way, node 1 reports its new file.
        StreamStatus waiting =
            await Member(1).UntilAsync(status => status.HealthReason?.Contains("3 rows", StringComparison.Ordinal) == true);
        Assert.Equal(LogIndex.Zero, waiting.CommitIndex);
        Assert.False(_cluster.HasLogged("with 3 rows"));
        Assert.Contains("3 rows", (await _cluster.DiagnoseAsync())!.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Founders_without_the_call_must_get_the_file_of_the_one_that_has_it()
    {
        Create(3);
        Give(Sales, 1);
        await _cluster.StartAsync(1);
        _version = null;
        await Task.WhenAll(_cluster.StartAsync(2), _cluster.StartAsync(3));
        await SellAsync(2, 100);
        Assert.Equal(111, await SoldAsync(3));
    }

    [Theory]
    [InlineData("raft-keys", false)]
    [InlineData("stock", true)]
    public async Task Different_files_must_keep_nodes_unready_unless_the_application_serves_another_stream(string other, bool isReady)
    {
        _other = other;
        Create(2);
        Give(Sales, 1);
        Give($"{Sales} DELETE FROM sales;", 2);
        await _cluster.StartAsync(1);
        await _cluster.StartAsync(2);
        await Elections.ElectAsync([.. _cluster.Founders.Select(node => _cluster.System(node).GetRaftStream(other))]);
        await _cluster.WarnedAsync("different files to import");

        // A stream that only waits for a deployment would be known as such after a few election timeouts.
        await Task.Delay(isReady ? TimeSpan.Zero : 6 * Member(1).Link.Settings.ElectionTimeoutMax);
        await Member(1).UntilAsync(status => status.AwaitsRollout == isReady && status.HealthReason is { } reason
            && reason.StartsWith("the founders have different files", StringComparison.Ordinal));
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

        // Without a record on the host, a deleted folder is like a new machine, and only the founders' answers protect the data.
        Settings = "raft-actors.development = on",
    };

    private void Declare(AkkaConfigurationBuilder akka)
    {
        string file = _file.Value!;
        if (_version == 1)
        {
            akka.WithRaftStream<Shop>("shop", stream => stream.ImportFrom(file, version: 1));
        }
        else if (_version is { } version)
        {
            akka.WithRaftStream<Shop>("shop", stream => stream.ImportFrom(file, version));
        }
        else
        {
            akka.WithRaftStream<Shop>("shop");
        }

        if (_other is not null)
        {
            akka.WithRaftStream<Shop>(_other);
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
