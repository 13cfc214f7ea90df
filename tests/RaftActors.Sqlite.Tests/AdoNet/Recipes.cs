using System.Data.Common;
using System.Reflection;
using Dapper;
using DbUp;
using DbUp.Engine;
using DbUp.Helpers;
using DbUp.Sqlite.Helpers;
using FluentMigrator.Runner;
using FluentMigrator.Runner.Processors.SQLite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quartz;
using Quartz.Impl.AdoJobStore;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.Sqlite.Tests.AdoNet;

/// <summary>The code of docs/guides/ado-net.md. <see cref="RecipesSpec"/> runs it.</summary>
internal static class Recipes
{
    public const string Name = "shop";

    public static void AddDataSource(IHostApplicationBuilder builder)
    {
        builder.Services.AddSingleton<DbDataSource>(services => new RaftDataSource("shop", services));
    }

    public static async Task<int> AddWithDapperAsync(DbDataSource source, string name)
    {
        await using DbConnection connection = await source.OpenConnectionAsync();
        int id = await connection.QuerySingleAsync<int>("INSERT INTO Product (Name) VALUES (@name) RETURNING Id", new { name });
        return id;
    }

    public static async Task ShareAsync(DbDataSource source, Func<DbConnection, DbContext, Task> work)
    {
        await using DbConnection connection = await source.OpenConnectionAsync();
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await using ShopDb db = new(new DbContextOptionsBuilder<ShopDb>().UseRaft(connection).Options);
        await db.Database.UseTransactionAsync(transaction);
        await work(connection, db);
        await transaction.CommitAsync();
    }

    public static void RegisterFactory()
    {
        DbProviderFactories.RegisterFactory("RaftActors", typeof(RaftProviderFactory));
    }

    public static void MigrateWithDbUp(IHost app, SqlScript[] scripts)
    {
        RaftDataSource source = new("shop", app.Services);
        source.Migrate(() =>
        {
            using DbConnection connection = source.OpenConnection();
            DatabaseUpgradeResult result = DeployChanges.To.SqliteDatabase(new SharedConnection(connection))
                .WithScripts(scripts).WithTransactionPerScript().Build().PerformUpgrade();
            if (!result.Successful)
            {
                throw result.Error;
            }
        });
    }

    public static void AddFluentMigrator(IHostApplicationBuilder builder, Assembly migrations)
    {
        builder.Services.AddFluentMigratorCore()
            .ConfigureRunner(runner => runner.AddSQLite().WithGlobalConnectionString("Raft Stream=shop")
                .ScanIn(migrations).For.Migrations())
            .AddScoped<SQLiteDbFactory, ReplicatedDbFactory>();
    }

    public static void MigrateWithFluentMigrator(IHost app)
    {
        new RaftDataSource("shop", app.Services).Migrate(() =>
        {
            using IServiceScope scope = app.Services.CreateScope();
            scope.ServiceProvider.GetRequiredService<IMigrationRunner>().MigrateUp();
        });
    }

    public static void AddQuartz(IHostApplicationBuilder builder)
    {
        builder.Services.AddQuartz(quartz => quartz.UsePersistentStore(store => store
            .UseSqlite(RaftProviderFactory.Instance, "Raft Stream=shop")
            .ProvisionSchema()));
        builder.Services.AddQuartzHostedService();
    }

    public static void AddClusteredQuartz(IHostApplicationBuilder builder)
    {
        builder.Services.AddQuartz(quartz => quartz
            .ConfigureScheduler(scheduler => scheduler.InstanceId = $"node {builder.Configuration["Raft:NodeId"]}")
            .UsePersistentStore(store => store
                .UseDriverDelegate<ReplicatedDelegate>()
                .UseSqlite(source => source.UseRegisteredDataSource = true)
                .ConfigureStore(options => options.SelectWithLockSql =
                    "SELECT * FROM {0}LOCKS WHERE SCHED_NAME = @schedulerName AND LOCK_NAME = @lockName")
                .UseClustering()
                .ProvisionSchema()));
        builder.Services.AddQuartzHostedService();
    }

    internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Product>();
    }

    internal sealed class Product
    {
        public int Id { get; set; }

        public required string Name { get; set; }
    }

    internal sealed class ReplicatedDbFactory(IServiceProvider services) : SQLiteDbFactory(services)
    {
        protected override DbProviderFactory CreateFactory() => RaftProviderFactory.Instance;
    }

    internal sealed class ReplicatedDelegate : StdAdoDelegate
    {
        protected override string SchemaResourceName => "Quartz.Impl.AdoJobStore.Schema.create_sqlite.sql";

        protected override SqlRowLimit GetRowLimit(int count) => SqlRowLimit.AtStatementEnd("LIMIT", count);

        protected override string ApplyPaging(string sql, bool takeLimited) =>
            $"{sql} LIMIT {(takeLimited ? "@pageTake" : "-1")} OFFSET @pageSkip";
    }
}
