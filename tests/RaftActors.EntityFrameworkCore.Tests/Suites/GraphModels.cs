namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>EF Core finds changes by comparing snapshots, as it does by default.</summary>
public sealed class SnapshotGraph<TTarget> : GraphUpdatesSuite<SnapshotGraph<TTarget>>.ModelBase
    where TTarget : Target, new()
{
    protected override string StoreName => "GraphUpdates";

    protected override ITestStoreFactory TestStoreFactory => new TTarget();
}

/// <summary>Entities report their changes, and generated values are read with a second statement, as for tables with triggers.</summary>
public sealed class NotifyingGraph<TTarget> : GraphUpdatesSuite<NotifyingGraph<TTarget>>.ModelBase
    where TTarget : Target, new()
{
    public override bool AutoDetectChanges => false;

    protected override string StoreName => "NotifyingGraphUpdates";

    protected override ITestStoreFactory TestStoreFactory => new TTarget();

    public override PoolableDbContext CreateContext()
    {
        PoolableDbContext context = base.CreateContext();
        context.ChangeTracker.AutoDetectChangesEnabled = false;
        return context;
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
    {
        base.OnModelCreating(modelBuilder.HasChangeTrackingStrategy(ChangeTrackingStrategy.ChangingAndChangedNotifications), context);
        modelBuilder.AvoidReturningClause();
    }
}
