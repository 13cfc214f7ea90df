using System.Collections.Concurrent;
using System.Data.Common;
using Dapper;
using DbUp.Engine;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quartz;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.StartUp;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.AdoNet;

/// <summary>Libraries that open their own connections, with their real packages. It runs alone, as some find the host by name.</summary>
[Collection(Alone.Name)]
public sealed class RecipesSpec
{
    private const string Table = "CREATE TABLE Product (Id INTEGER PRIMARY KEY, Name TEXT NOT NULL UNIQUE)";

    private static readonly SqlScript[] Scripts =
    [
        new("1", $"{Table}; INSERT INTO Product (Name) VALUES ('nail');"),
        new("2", "ALTER TABLE Product ADD Price INTEGER NOT NULL DEFAULT 3;"),
    ];

    [Fact]
    public async Task Dapper_must_work_without_a_context_and_share_a_transaction_with_one()
    {
        await using DiaryHosts hosts = new();
        DbDataSource source = SourceOf(await StartAsync(hosts, 1));
        await using (DbCommand create = source.CreateCommand(Table))
        {
            await create.ExecuteNonQueryAsync();
        }

        Assert.Equal(1, await Recipes.AddWithDapperAsync(source, "nail"));
        await AddBothAsync("screw", "bolt");
        await Assert.ThrowsAsync<SqliteException>(() => AddBothAsync("hook", "nail"));

        Assert.Equal(["nail", "screw", "bolt"], Query(source, "SELECT Name FROM Product ORDER BY Id"));

        Task AddBothAsync(string saved, string name) => Recipes.ShareAsync(source, async (connection, db) =>
        {
            db.Add(new Recipes.Product { Name = saved });
            await db.SaveChangesAsync();
            await connection.ExecuteAsync("INSERT INTO Product (Name) VALUES (@name)", new { name });
        });
    }

    [Fact]
    public async Task DbUp_must_wait_for_a_majority_and_apply_each_script_once()
    {
        await using DiaryHosts hosts = new(3);
        Task<IHost> alone = StartNodeAsync(1);
        await Task.WhenAny(alone, Task.Delay(TimeSpan.FromSeconds(1)));
        Assert.False(alone.IsCompleted);

        IHost[] all = await Task.WhenAll(alone, StartNodeAsync(2), StartNodeAsync(3));
        SqlScript failing = new("3", "DELETE FROM Product; INSERT INTO Missing VALUES (1);");
        Assert.Throws<SqliteException>(() => Recipes.MigrateWithDbUp(all[2], [.. Scripts, failing]));

        Assert.All(all, host => Assert.Equal(["nail 3"], Query(SourceOf(host), "SELECT Name || ' ' || Price FROM Product")));
        Assert.Equal(["1", "2"], Query(SourceOf(all[0]), "SELECT ScriptName FROM SchemaVersions ORDER BY 1"));

        Task<IHost> StartNodeAsync(int node) => StartAsync(hosts, node, beforeRun: app => Recipes.MigrateWithDbUp(app, Scripts));
    }

    [Fact]
    public async Task FluentMigrator_must_apply_each_migration_once_on_three_nodes()
    {
        await using DiaryHosts hosts = new(3);

        IHost[] all = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => StartAsync(
            hosts,
            node,
            builder => Recipes.AddFluentMigrator(builder, typeof(ShopMigrations).Assembly),
            Recipes.MigrateWithFluentMigrator)));

        Assert.All(all, host => Assert.Equal(["nail 3"], Query(SourceOf(host), "SELECT Name || ' ' || Price FROM Product")));
        Assert.Equal(["1", "2"], Query(SourceOf(all[0]), "SELECT CAST(Version AS TEXT) FROM VersionInfo ORDER BY 1"));
    }

    [Fact]
    public async Task Quartz_must_run_a_job_that_was_stored_before_a_restart()
    {
        await using DiaryHosts hosts = new();
        ConcurrentQueue<string> runs = new();
        IHost first = await StartAsync(hosts, 1, Add);
        await (await SchedulerOfAsync(first)).AddJob(JobBuilder.Create<NotedJob>().WithIdentity("kept").StoreDurably().Build());
        await first.StopAsync();

        await (await SchedulerOfAsync(await StartAsync(hosts, 1, Add))).TriggerJob(new JobKey("kept"));

        await Poll.UntilAsync(() => runs.Contains("kept"));

        void Add(HostApplicationBuilder builder)
        {
            builder.Services.AddSingleton(runs);
            Recipes.AddQuartz(builder);
        }
    }

    [Fact]
    public async Task Clustered_Quartz_must_run_each_job_once_also_when_a_node_has_gone()
    {
        await using DiaryHosts hosts = new(3);
        ConcurrentQueue<string> runs = new();
        IHost[] all = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => StartAsync(hosts, node, builder =>
        {
            builder.Configuration["Raft:NodeId"] = $"{node}";
            builder.Services.AddSingleton(runs);
            Recipes.AddClusteredQuartz(builder);
        })));
        IScheduler[] schedulers = await Task.WhenAll(all.Select(SchedulerOfAsync));
        string[] names = [.. Enumerable.Range(10, 18).Select(number => $"{number}")];

        await Task.WhenAll(names[..12].Select((name, i) => ScheduleAsync(schedulers[i % 3], name)));
        await Poll.UntilAsync(() => runs.Count >= 12);
        await all[0].StopAsync();
        await Task.WhenAll(names[12..].Select((name, i) => ScheduleAsync(schedulers[1 + (i % 2)], name)));

        await Poll.UntilAsync(() => runs.Count >= names.Length);

        // A scheduler cannot stop while its database has no majority, so both stop before either node does.
        await schedulers[1].Shutdown(waitForJobsToComplete: true);
        await schedulers[2].Shutdown(waitForJobsToComplete: true);
        Assert.Equal(names, runs.Order());

        static async Task ScheduleAsync(IScheduler scheduler, string name) => await scheduler.ScheduleJob(
            JobBuilder.Create<NotedJob>().WithIdentity(name).Build(), TriggerBuilder.Create().StartNow().Build());
    }

    private static Task<IHost> StartAsync(
        DiaryHosts hosts, int node, Action<HostApplicationBuilder>? add = null, Action<IHost>? beforeRun = null) => Task.Run(async () =>
    {
        HostApplicationBuilder builder = DiaryHosts.NewBuilder();
        hosts.AddTo(builder.Services, node, database: Recipes.Name);
        Recipes.AddDataSource(builder);
        add?.Invoke(builder);
        IHost host = hosts.Build(builder);
        beforeRun?.Invoke(host);
        await host.StartAsync();
        return host;
    });

    private static DbDataSource SourceOf(IHost host) => host.Services.GetRequiredService<DbDataSource>();

    private static async Task<IScheduler> SchedulerOfAsync(IHost host) =>
        await host.Services.GetRequiredService<ISchedulerFactory>().GetScheduler();

    private static string[] Query(DbDataSource source, string sql)
    {
        using DbConnection connection = source.OpenConnection();
        return [.. connection.Query<string>(sql)];
    }

    public sealed class NotedJob(ConcurrentQueue<string> runs) : IJob
    {
        public ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken = default)
        {
            runs.Enqueue(context.JobDetail.Key.Name);
            return ValueTask.CompletedTask;
        }
    }
}
