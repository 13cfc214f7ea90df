using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>
/// Fails a save that is not sent as one command, because the suite would then pass without testing that code. Only such a save, or one in
/// a transaction, reaches EF Core's executor. It is expected of an entity in several tables, whose later rows need its key first.
/// </summary>
internal sealed class OneCommandGuard(IBatchExecutor own) : IBatchExecutor
{
    public static IServiceCollection AddTo(IServiceCollection services)
    {
        Type own = services.Last(service => service.ServiceType == typeof(IBatchExecutor)).ImplementationType!;
        return services.Replace(ServiceDescriptor.Scoped<IBatchExecutor>(
            scope => new OneCommandGuard((IBatchExecutor)ActivatorUtilities.CreateInstance(scope, own))));
    }

    public int Execute(IEnumerable<ModificationCommandBatch> batches, IRelationalConnection connection) =>
        own.Execute(batches, Checked(connection));

    public Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> batches, IRelationalConnection connection, CancellationToken token) =>
        own.ExecuteAsync(batches, Checked(connection), token);

    private static bool HasSeveralTables(EntityEntry entry) =>
        entry.Metadata.GetMappingStrategy() == RelationalAnnotationNames.TptMappingStrategy || entry.Metadata.GetMappingFragments().Any();

    private static IRelationalConnection Checked(IRelationalConnection connection)
    {
        Assert.True(
            connection.CurrentTransaction is not null || connection.Context.ChangeTracker.Entries().Any(HasSeveralTables),
            "This save was not sent as one command.");
        return connection;
    }
}
