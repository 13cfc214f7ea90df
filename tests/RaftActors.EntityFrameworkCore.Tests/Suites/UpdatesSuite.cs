using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.TestModels.UpdatesModel;
using Microsoft.EntityFrameworkCore.Update;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Inserts, updates and deletes, with shared tables, views, cycles and concurrency tokens.</summary>
public abstract class UpdatesSuite<TFixture>(TFixture fixture) : UpdatesRelationalTestBase<TFixture>(fixture)
    where TFixture : UpdatesRelationalTestBase<TFixture>.UpdatesRelationalFixture, new()
{
    /// <summary>The suite leaves this test to the provider. SQLite has no limit, so no name is shortened.</summary>
    public override void Identifiers_are_generated_correctly()
    {
        using UpdatesContext context = CreateContext();
        IEntityType longest = context.Model.GetEntityTypes().MaxBy(type => type.ClrType.Name.Length)!;
        Assert.Equal(longest.ClrType.Name, longest.GetTableName());
        Assert.Contains(longest.ClrType.Name, context.Database.SqlQuery<string>($"SELECT name FROM sqlite_master").ToList());
    }

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => Store.Join(facade, transaction);

    protected override Task ExecuteWithStrategyInTransactionAsync(
        Func<UpdatesContext, Task> first, Func<UpdatesContext, Task>? second, Func<UpdatesContext, Task>? third) =>
        Store.Of(Fixture.TestStore).RunAsync(CreateContext, first, second, third);
}
