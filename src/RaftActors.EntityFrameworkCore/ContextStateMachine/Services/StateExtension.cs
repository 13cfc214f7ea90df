using System.Data.Common;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.ValueGeneration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;
using RaftActors.EntityFrameworkCore.Services;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>Ties a context to a member's database, and replaces the services that assume a file or differ between members.</summary>
internal sealed class StateExtension(DbConnection connection, Func<Guid> newGuid, OlderSchema? schema) : IDbContextOptionsExtension
{
    public DbContextOptionsExtensionInfo Info => field ??= new SharedInfo(this);

    /// <summary>Null if the database has the schema of the context's own model.</summary>
    public OlderSchema? Schema => schema;

    /// <summary>Null if the context has only one schema.</summary>
    public SharedModel? SharedModel { get; init; }

    /// <summary>Replaces the context's own migrations. A derived context would not find those of its base class.</summary>
    public IMigrationsAssembly? Migrations { get; init; }

    private DbConnection Connection => connection;

    public static StateExtension Of(IDbContextOptions options) => options.FindExtension<StateExtension>()!;

    public Guid NewGuid() => newGuid();

    public void ApplyServices(IServiceCollection services)
    {
        StateContextServices.AddTo(services);
        services.Replace(ServiceDescriptor.Scoped<IDatabase, StateDatabase>());
        services.Replace(ServiceDescriptor.Scoped<IRelationalDatabaseCreator, StateDatabaseCreator>());
        services.Replace(ServiceDescriptor.Scoped<IHistoryRepository, StateHistory>());
        services.Replace(ServiceDescriptor.Scoped<IValueGeneratorSelector, StateValueGenerators>());
        services.Replace(ServiceDescriptor.Singleton<IRelationalTransactionFactory, StateTransactions>());
        services.Replace(ServiceDescriptor.Singleton<IComparer<IReadOnlyModificationCommand>, OrdinalWriteOrder>());
        services.Replace(ServiceDescriptor.Singleton<IModelCustomizer, StateModels>());
        services.Replace(ServiceDescriptor.Singleton<IModelCacheKeyFactory, StateModels>());
        services.Replace(ServiceDescriptor.Singleton<IModelValidator, StateModelValidator>());
        services.Decorate<IMigrationsAssembly>(static (own, scope) => Of(scope.GetRequiredService<IDbContextOptions>()).Migrations ?? own);
        services.Decorate<IMigrator>(static (migrator, _) => new StateMigrator(migrator));

        // Set here and not in the options, where the file that OnConfiguring names for EF Core's tools would replace it.
        services.Decorate<IRelationalConnection>(static (relational, provider) =>
        {
            relational.SetDbConnection(Of(provider.GetRequiredService<IDbContextOptions>()).Connection, contextOwnsConnection: false);
            return relational;
        });
    }

    public void Validate(IDbContextOptions options)
    {
    }
}
