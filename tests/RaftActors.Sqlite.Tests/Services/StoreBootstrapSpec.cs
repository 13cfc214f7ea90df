using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Configuration;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Founding a stream with the data of an existing database.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreBootstrapSpec
{
    [Fact]
    public async Task Bootstrap_must_found_a_stream_with_what_the_first_raise_has_copied()
    {
        // The first comparison waits for an election timeout, and nothing here minds an election.
        await using ShopCluster cluster =
            ShopCluster.Of<Shop>(2, "state-check-interval = 100ms, election-timeout-min = 400ms, election-timeout-max = 800ms");
        string existing = $"Data Source={cluster.Folder.File("existing.db")};Pooling=false";
        using (SqliteConnection database = new(existing))
        {
            database.Execute("CREATE TABLE orders (total INTEGER); INSERT INTO orders VALUES (1), (10)");
        }

        cluster.Prepare = system => RaftBootstrap.RunAsync(system, new BootstrapOptions
        {
            Id = RaftStreamOptions.IdOf(ShopCluster.Stream),
            NodeId = new RaftSettings(system.Settings.Config).NodeId,
            Members = cluster.Members,
            LastLogIndex = new LogIndex(1),
            StateMachine = TypedStreams.StateMachineOf(system, () => new ShopImport(existing)),
        });
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await cluster.SellAsync(1, 100);

        Assert.Equal(111, await cluster.SoldAsync(2));
        StreamStatus status = await cluster.Member(2).UntilAsync(status => status.VerifiedIndex > LogIndex.Zero);
        Assert.Equal((1, false), (status.EffectiveVersion, status.IsRollbackPossible));
        Assert.Equal("store", Path.GetFileName(Assert.Single(Directory.GetDirectories(cluster.StatesOf(1).Single()))));
    }

    [Fact]
    public async Task Members_that_were_prepared_with_different_rows_must_be_reported_without_a_write()
    {
        await using ShopCluster cluster =
            ShopCluster.Of<Shop>(3, "state-check-interval = 100ms, election-timeout-min = 400ms, election-timeout-max = 800ms");
        cluster.Prepare = system =>
        {
            NodeId node = new RaftSettings(system.Settings.Config).NodeId;
            string orders = $"CREATE TABLE orders (total); INSERT INTO orders VALUES ({(node.Value == 1 ? 1000 : 1)})";
            string file = Plain.Music.Create(cluster.Folder.File($"{node}.db"), orders);
            return RaftBootstrap.RunAsync(system, new BootstrapOptions
            {
                Id = RaftStreamOptions.IdOf(ShopCluster.Stream),
                NodeId = node,
                Members = cluster.Members,
                StateMachine = TypedStreams.StateMachineOf(system, () => new ShopImport($"Data Source={file};Pooling=false")),
            });
        };
        await cluster.StartAllAsync();

        await cluster.Member(1).UntilAsync(status => status.Health == StreamHealth.Diverged);
        await Poll.UntilAsync(async () => (await cluster.DiagnoseAsync())?.Problem.Contains("diverged", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Bootstrap_must_import_without_an_index_and_may_stay_in_the_program()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(1);
        string file = Plain.Music.Create(cluster.Folder.File("existing.db"), "CREATE TABLE orders (total); INSERT INTO orders VALUES (10)");
        cluster.Prepare = system => RaftBootstrap.RunAsync(system, new BootstrapOptions
        {
            Id = RaftStreamOptions.IdOf(ShopCluster.Stream),
            NodeId = new NodeId(1),
            Members = cluster.Members,
            StateMachine = TypedStreams.StateMachineOf(system, () => new ShopImport($"Data Source={file};Pooling=false")),
        });
        await cluster.StartAllAsync();
        await cluster.SellAsync(1, 100);

        File.Delete(file);
        await cluster.RestartAsync(1);

        Assert.Equal(110, await cluster.SoldAsync(1));
        await cluster.WarnedAsync("because the stream exists already");
    }

    [Fact]
    public async Task Bootstrap_must_leave_nothing_behind_when_the_copy_fails()
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(1);
        cluster.Prepare = async system =>
        {
            BootstrapException failure = await Assert.ThrowsAsync<BootstrapException>(() => RaftBootstrap.RunAsync(system, new()
            {
                Id = RaftStreamOptions.IdOf(ShopCluster.Stream),
                NodeId = new NodeId(1),
                Members = cluster.Members,
                LastLogIndex = new LogIndex(1),
                StateMachine = TypedStreams.StateMachineOf(system, () => new ShopImport("Data Source=:memory:")),
            }));
            Assert.Contains("no such table: orders", failure.Message, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(cluster.StatesOf(1).Single()));
        };
        await cluster.StartAllAsync();

        await cluster.SellAsync(1, 1);
        Assert.Equal(1, await cluster.SoldAsync(1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Bootstrap_must_make_secret_tokens_or_refuse_if_members_share_no_seed(int members)
    {
        await using ShopCluster cluster = ShopCluster.Of<Shop>(members);
        TokenImport import = new();
        Exception? failure = null;
        cluster.Prepare = async system => failure = await Record.ExceptionAsync(() => RaftBootstrap.RunAsync(system, new()
        {
            Id = RaftStreamOptions.IdOf(ShopCluster.Stream),
            NodeId = new RaftSettings(system.Settings.Config).NodeId,
            Members = cluster.Members,
            StateMachine = TypedStreams.StateMachineOf(system, () => import = new()),
        }));

        await cluster.StartAsync(1);

        Assert.Equal(members > 1, Secrets.Tokens.IsPredictable(import.Token));
        Assert.Matches(members > 1 ? "share no secret" : "^$", failure?.Message ?? "");
    }

    private sealed class TokenImport() : Shop(new ShopBuild())
    {
        public string Token { get; private set; } = "";

        public override void OnVersionRaised(int previous, int current)
        {
            base.OnVersionRaised(previous, current);
            Token = Connection.QuerySingle<string>("SELECT hex(randomblob(16))");
        }
    }

    private sealed class ShopImport(string existing) : Shop(new ShopBuild())
    {
        public override void OnVersionRaised(int previous, int current)
        {
            base.OnVersionRaised(previous, current);
            using SqliteConnection source = new(existing);
            foreach (long total in source.Query<long>("SELECT total FROM orders ORDER BY rowid", buffered: false))
            {
                Connection.Execute("INSERT INTO sales (amount, note) VALUES (@total, 'imported')", new { total });
            }
        }
    }
}
