using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.TestModels.ConcurrencyModel;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Optimistic concurrency. SQLite has no row versions, so triggers write them, as in applications.</summary>
public abstract class ConcurrencySuite<TTarget>(ConcurrencySuite<TTarget>.Model fixture)
    : OptimisticConcurrencyRelationalTestBase<ConcurrencySuite<TTarget>.Model, byte[]>(fixture)
    where TTarget : Target, new()
{
    /// <summary>EF Core skips this one for all providers. Here it runs, like every other known failure.</summary>
    [ConditionalFact]
    public override Task Concurrency_issue_where_a_complex_type_nested_member_is_the_concurrency_token_can_be_handled() =>
        base.Concurrency_issue_where_a_complex_type_nested_member_is_the_concurrency_token_can_be_handled();

    protected override IDbContextTransaction BeginTransaction(DatabaseFacade facade) => Store.Of(Fixture.TestStore).Begin(facade);

    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) => Store.Join(facade, transaction);

    public sealed class Model : F1RelationalFixture<byte[]>
    {
        public override TestHelpers TestHelpers => new PlainHelpers();

        protected override string StoreName => "Concurrency";

        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        protected override void BuildModelExternal(ModelBuilder modelBuilder)
        {
            base.BuildModelExternal(modelBuilder);
            modelBuilder.AvoidReturningClause();
        }

        protected override async Task SeedAsync(F1Context context)
        {
            foreach (ITable table in context.Model.GetRelationalModel().Tables.Where(table => table.FindColumn("Version") is not null))
            {
                string renew = $"UPDATE {table.Name} SET Version = randomblob(8)";
                string script = $"""
                    {renew};
                    CREATE TRIGGER {table.Name}Inserted AFTER INSERT ON {table.Name} WHEN NEW.Version IS NULL
                        BEGIN {renew} WHERE rowid = NEW.rowid; END;
                    CREATE TRIGGER {table.Name}Updated AFTER UPDATE ON {table.Name} BEGIN {renew} WHERE rowid = NEW.rowid; END;
                    """;
                await context.Database.ExecuteSqlRawAsync(script);
            }
        }
    }
}
