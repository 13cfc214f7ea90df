using System.Text.Json;
using System.Text.Json.Nodes;
using Dapper;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Plain;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>The data of a <c>DbContextStateMachine</c> of release 0.7.0, under its port <see cref="OrderBook"/>.</summary>
public sealed class PortedOrdersSpec : IDisposable
{
    private static readonly DateTimeOffset SoonAfterWriting = new(2027, 1, 10, 9, 33, 0, TimeSpan.Zero);

    private readonly ReleasedFolders _released = new("e00540db-orders.tar.gz");
    private readonly List<string> _rows;

    public PortedOrdersSpec()
    {
        // The timer of order D is overdue. Apart from that, the schema, the rows and their rowids must be those of the release.
        string expected = Released("expected.db");
        File.Copy(Store, expected);
        using (SqliteConnection db = Music.Open(expected))
        {
            Assert.Equal(1, db.Execute("UPDATE Orders SET State = 'expired' WHERE Number = 'D' AND State IS NULL"));
        }

        _rows = Music.Describe(expected);
    }

    private string Store => Released($"data/1/state/raft-stream-{RaftStreamOptions.IdOf("orders")}-node-1-state/store/state.db");

    [Fact]
    public Task Store_must_open_with_its_timers_keys_and_events() => StartAndCheckAsync(restores: false);

    [Fact]
    public Task Lost_store_must_be_rebuilt()
    {
        Directory.Delete(Path.GetDirectoryName(Store)!, recursive: true);

        return StartAndCheckAsync(restores: false);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Backup_folder_must_be_restored(bool repeatsAllCommands)
    {
        Directory.Delete(Released("data"), recursive: true);
        if (repeatsAllCommands)
        {
            File.Delete(Directory.GetFiles(Released("backups"), "*.backup.zst", SearchOption.AllDirectories).Single());
        }

        return StartAndCheckAsync(restores: true);
    }

    public void Dispose() => _released.Dispose();

    private async Task StartAndCheckAsync(bool restores)
    {
        JsonNode expected = JsonNode.Parse(await File.ReadAllTextAsync(Released("expected.json")))!;
        string[] events = [.. expected["events"].Deserialize<string[]>()!, $"{new OrderExpired("D")}"];
        await using HostCluster cluster = new(1, host => Configure(host, restores), akka => akka.WithRaftStream<OrderBook>("orders"))
        {
            Data = Released("data"),
            Settings = ShiftedScheduler.StartingAt(SoonAfterWriting, "RaftActors.Sqlite.Tests"),
        };

        await cluster.StartAsync(1);

        RaftStream<IOrdersCommand> orders = cluster.System(1).GetRaftStream<IOrdersCommand>("orders");
        using CancellationTokenSource limit = new(Poll.Limit);
        IAsyncEnumerable<IRaftEvent> emitted = orders.SubscribeAsync(default, limit.Token).SelectMany(applied => applied.Events);
        Assert.Equal(events, await emitted.Select(found => $"{found}").Take(events.Length).ToArrayAsync(limit.Token));
        Guid[] repeated = await Elections.RetryAsync(() => orders.ProposeOnceAsync("once", new PlaceOrders(["D"], [7], 60)));
        Assert.Equal(expected["once"].Deserialize<Guid[]>(), repeated);
        await cluster.StopAllAsync();
        Assert.Equal(_rows, Music.Describe(Store));
    }

    private void Configure(IHostApplicationBuilder host, bool restores)
    {
        host.Services.AddSingleton(new MigrationScripts(Released("scripts")));
        if (restores)
        {
            host.Configuration["Raft:RestoreFrom"] = Released("backups");
            host.Configuration["Raft:RestoreUntil"] = $"{SoonAfterWriting:s}Z";
            host.Configuration["Raft:RestoreAs"] = "production";
        }
    }

    private string Released(string path) => Path.Combine(_released.Path, path);
}
