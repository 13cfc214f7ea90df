using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.BulkUpdates;
using Xunit.Abstractions;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary><c>ExecuteUpdate</c> and <c>ExecuteDelete</c> with joins, subqueries, groups and set operations.</summary>
[SuppressMessage("Usage", "xUnit1003", Justification = "The overrides inherit their data.")]
public abstract class BulkUpdatesSuite<TTarget>(BulkNorthwind<TTarget> fixture, ITestOutputHelper output)
    : NorthwindBulkUpdatesRelationalTestBase<BulkNorthwind<TTarget>>(fixture, output), IDisposable
    where TTarget : Target, new()
{
    // EF Core skips these for all providers. Here they run, like every other known failure.
    [ConditionalTheory]
    public override Task Delete_GroupBy_Where_Select(bool async) => base.Delete_GroupBy_Where_Select(async);

    [ConditionalTheory]
    public override Task Delete_GroupBy_Where_Select_2(bool async) => base.Delete_GroupBy_Where_Select_2(async);

    [ConditionalTheory]
    public override Task Update_Where_GroupBy_First_set_constant_2(bool async) => base.Update_Where_GroupBy_First_set_constant_2(async);

    public void Dispose() => Store.Of(Fixture.TestStore).RestoreRows();
}
