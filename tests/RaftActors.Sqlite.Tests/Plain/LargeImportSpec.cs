using System.Diagnostics;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Services;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Plain;

/// <summary>A million rows, in through Hosting and out through the tool.</summary>
[Trait("Tier", "Extended")]
public sealed class LargeImportSpec(ITestOutputHelper output)
{
    private const string Rows = """
        CREATE TABLE customer (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
        CREATE TABLE sales (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL, note TEXT NOT NULL, customer REFERENCES customer);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) INSERT INTO customer SELECT i, 'c' || i FROM n;
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 999000)
            INSERT INTO sales SELECT i, 1, hex(randomblob(40)), 1 + i * 7919 % 1000 FROM n;
        CREATE INDEX by_customer ON sales (customer);
        """;

    [Fact]
    public async Task Million_rows_must_be_imported_and_exported()
    {
        using TemporaryFolder folder = new();
        (string file, string exported) = (Music.Create(folder.File("shop.db"), Rows), folder.File("out.db"));
        await using HostCluster cluster = new(
            1,
            builder => builder.Services.AddSingleton(new ShopBuild()),
            akka => akka.WithRaftStream<Shop>("shop", stream => stream.ImportFrom(file, version: 1)));
        Stopwatch time = Stopwatch.StartNew();

        await cluster.StartAsync(1);
        output.WriteLine($"The start with the import took {time.Elapsed}.");
        await cluster.System(1).GetRaftStream<IShopCommand>("shop").ProposeAsync(new Sell(5));
        time.Restart();
        (await Tool.RunAsync("sqlite", "export", "--node", cluster.Address(1), "--stream", "shop", "--out", exported)).MustBe(0);
        output.WriteLine($"The export took {time.Elapsed}.");

        using SqliteConnection db = Music.Open(exported);
        Assert.Equal("ok", db.QuerySingle<string>("PRAGMA integrity_check"));
        Assert.Equal(999_005, db.QuerySingle<int>("SELECT sum(amount) FROM sales"));
    }
}
