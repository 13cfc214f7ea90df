namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>The database that a suite runs on, and whether its tests keep their surrounding transaction.</summary>
public abstract class Target(bool isReplicated, bool autocommits) : RelationalTestStoreFactory
{
    public override TestStore Create(string storeName) =>
        isReplicated ? new RaftStore(storeName, autocommits) : new FileStore(storeName, autocommits);

    /// <summary>Every fixture gets a database of its own.</summary>
    public override TestStore GetOrCreate(string storeName) => Create(storeName);

    public override IServiceCollection AddProviderServices(IServiceCollection services) =>
        !isReplicated ? services.AddEntityFrameworkSqlite()
        : autocommits ? OneCommandGuard.AddTo(RaftStore.AddServices(services))
        : RaftStore.AddServices(services);

    public sealed class Raft() : Target(isReplicated: true, autocommits: false);

    public sealed class RaftAutocommit() : Target(isReplicated: true, autocommits: true);

    public sealed class Plain() : Target(isReplicated: false, autocommits: false);

    public sealed class PlainAutocommit() : Target(isReplicated: false, autocommits: true);
}
