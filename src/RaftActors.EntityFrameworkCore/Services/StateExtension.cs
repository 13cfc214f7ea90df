using System.Data.Common;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.ValueGeneration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.EntityFrameworkCore.Models;

namespace RaftActors.EntityFrameworkCore.Services;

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
        Decorate<IMigrationsAssembly>(services, static (own, scope) => Of(scope.GetRequiredService<IDbContextOptions>()).Migrations ?? own);
        Decorate<IMigrator>(services, static (migrator, _) => new StateMigrator(migrator));

        // Set here and not in the options, where the file that OnConfiguring names for EF Core's tools would replace it.
        Decorate<IRelationalConnection>(services, static (relational, provider) =>
        {
            relational.SetDbConnection(Of(provider.GetRequiredService<IDbContextOptions>()).Connection, contextOwnsConnection: false);
            return relational;
        });
    }

    public void Validate(IDbContextOptions options)
    {
    }

    private static void Decorate<T>(IServiceCollection services, Func<T, IServiceProvider, T> wrap)
        where T : class
    {
        ServiceDescriptor own = services.Last(static service => service.ServiceType == typeof(T));
        services.Replace(new ServiceDescriptor(typeof(T), provider => wrap(CreateOwn(provider), provider), own.Lifetime));

        T CreateOwn(IServiceProvider provider) =>
            (T)(own.ImplementationFactory?.Invoke(provider) ?? ActivatorUtilities.CreateInstance(provider, own.ImplementationType!));
    }

    /// <summary>All streams of a process share one set of services, and so their models and compiled queries.</summary>
    private sealed class SharedInfo(StateExtension extension) : DbContextOptionsExtensionInfo(extension)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "using RaftActors ";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is SharedInfo;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["RaftActors"] = "1";
    }
}
