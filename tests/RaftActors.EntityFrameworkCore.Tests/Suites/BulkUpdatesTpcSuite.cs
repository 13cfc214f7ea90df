using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.BulkUpdates;
using Xunit.Abstractions;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary><c>ExecuteUpdate</c> and <c>ExecuteDelete</c> on a table per concrete type.</summary>
[SuppressMessage("Usage", "xUnit1003", Justification = "The overrides inherit their data.")]
public abstract class BulkUpdatesTpcSuite<TTarget>(BulkUpdatesTpcSuite<TTarget>.Model fixture, ITestOutputHelper output)
    : TPCInheritanceBulkUpdatesTestBase<BulkUpdatesTpcSuite<TTarget>.Model>(fixture, output), IDisposable
    where TTarget : Target, new()
{
    // EF Core skips these for all providers. Here they run, like every other known failure.
    [ConditionalTheory]
    public override Task Delete_GroupBy_Where_Select_First(bool async) => base.Delete_GroupBy_Where_Select_First(async);

    [ConditionalTheory]
    public override Task Delete_GroupBy_Where_Select_First_2(bool async) => base.Delete_GroupBy_Where_Select_First_2(async);

    [ConditionalTheory]
    public override Task Update_where_hierarchy_subquery(bool async) => base.Update_where_hierarchy_subquery(async);

    public void Dispose() => Store.Of(Fixture.TestStore).RestoreRows();

    public sealed class Model : TPCInheritanceBulkUpdatesFixture
    {
        // SQLite has no sequences, which would generate keys for several tables.
        public override bool UseGeneratedKeys => false;

        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        public override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
            Store.Of(TestStore).JoinOrEnd(facade, transaction);
    }
}
