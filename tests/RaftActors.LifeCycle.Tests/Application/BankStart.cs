using System.Collections;
using System.Reflection;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Internal;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>
/// Migrates the <see cref="Bank"/> at each start of a node, beginning before Akka starts. The host does not wait for that, because the
/// procedures also start nodes that have no majority yet.
/// </summary>
internal sealed class BankStart(IDbContextFactory<Bank> banks, IHostApplicationLifetime host, ILogger<BankStart> log) : IHostedService
{
    private const int Busy = 5;

    /// <summary>Fails with an exception that no fault explains.</summary>
    public Task Migrated { get; private set; } = Task.CompletedTask;

    public static void AddTo(IServiceCollection services) => services
        .AddDbContextFactory<Bank>(options => options.UseRaft(Bank.Name)
            .ReplaceService<IMigrationsAssembly, BankMigrations>()
            .UseLoggerFactory(NullLoggerFactory.Instance))
        .AddSingleton<BankStart>()
        .AddHostedService(provider => provider.GetRequiredService<BankStart>());

    /// <summary>Whether a fault may cause it.</summary>
    public static bool IsTransient(Exception e) => (e is DbUpdateException ? e.InnerException : e)
        is (RaftActorsException and not (RaftSerializationException or CommandRejectedException))
        or SqliteException { SqliteErrorCode: Busy };

#pragma warning disable EF1001 // EF Core has no public way to do this.
    /// <summary>EF Core keeps its services in a static field. They take steps and draw GUIDs while they fill their caches.</summary>
    public static void ForgetServices() => ((IDictionary)typeof(ServiceProviderCache)
        .GetField("_configurations", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(ServiceProviderCache.Instance)!).Clear();
#pragma warning restore EF1001

    public Task StartAsync(CancellationToken cancellationToken)
    {
        Migrated = MigrateAsync(host.ApplicationStopping);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task MigrateAsync(CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                await using Bank bank = await banks.CreateDbContextAsync(stopping);
                await bank.Database.MigrateAsync(stopping);
                return;
            }
            catch (Exception e) when (IsTransient(e))
            {
                log.LogWarning(e, "The migration is repeated.");
                await Task.Delay(TimeSpan.FromSeconds(1), stopping);
            }
        }
    }
}
