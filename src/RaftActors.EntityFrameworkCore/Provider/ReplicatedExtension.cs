using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>
/// Gives a context a <see cref="ReplicatedConnection"/>, and replaces the services that assume a file or need many round trips.
/// </summary>
/// <param name="name">The database's name.</param>
/// <param name="find">Gets the application's services, if the context knows them.</param>
internal sealed class ReplicatedExtension(string name, Func<IServiceProvider?, DatabaseSource> find) : IDbContextOptionsExtension
{
    public DbContextOptionsExtensionInfo Info => field ??= new SharedInfo(this);

    public string Name => name;

    /// <summary>The keywords of the <c>UseSqlite</c> that this extension replaces. It is set before the extension is added.</summary>
    public ConnectionKeywords Keywords { get; set; }

    /// <summary>Whether <c>UseSeeding</c> or <c>UseAsyncSeeding</c> was called.</summary>
    public static bool HasSeeding(IDbContextOptions options) =>
        options.FindExtension<CoreOptionsExtension>() is { Seeder: not null } or { AsyncSeeder: not null };

    public static ReplicatedConnection ConnectionOf(IRelationalConnection connection) => connection.DbConnection as ReplicatedConnection
        ?? throw ConnectionStrings.Refusal(connection.Context.GetService<IDbContextOptions>().FindExtension<ReplicatedExtension>()!.Name);

    public void ApplyServices(IServiceCollection services)
    {
        services.AddSingleton(new Applied());
        services.Replace(ServiceDescriptor.Scoped<IRelationalConnection, ContextConnection>());
        services.Replace(ServiceDescriptor.Scoped<IDatabase, ReplicatedDatabase>());
        services.Replace(ServiceDescriptor.Scoped<IModificationCommandBatchFactory, RowBatch.Factory>());
        services.Replace(ServiceDescriptor.Scoped<IRelationalDatabaseCreator, ReplicatedCreator>());
        services.Replace(ServiceDescriptor.Scoped<IHistoryRepository, LocklessHistory>());
        services.Replace(ServiceDescriptor.Scoped<IMigrationCommandExecutor, AtomicMigrations>());
        services.Decorate<IMigrator>(
            static (own, scope) => new ReplicatedMigrator(own, scope.GetRequiredService<ICurrentDbContext>().Context));
    }

    public void Validate(IDbContextOptions options)
    {
        // EF Core does not call ApplyServices for such a container, and the context would write to a temporary local database.
        if (options.FindExtension<CoreOptionsExtension>()?.InternalServiceProvider is { } own && own.GetService<Applied>() is null)
        {
            throw new InvalidOperationException("UseRaft replaces some of EF Core's services. Remove UseInternalServiceProvider.");
        }
    }

    public ReplicatedConnection Connect(IRelationalConnection relational, IDbContextOptions options) => new(
        name,
        relational.Context.GetType().Name,
        _ => find(options.FindExtension<CoreOptionsExtension>()?.ApplicationServiceProvider),
        () => relational.CommandTimeout,
        Keywords);

    /// <summary>Marks a container that has these services.</summary>
    private sealed class Applied;
}
