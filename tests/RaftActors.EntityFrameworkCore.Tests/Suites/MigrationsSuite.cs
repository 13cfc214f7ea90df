using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Scaffolding.Metadata;
using Microsoft.EntityFrameworkCore.Sqlite.Scaffolding.Internal;

namespace RaftActors.EntityFrameworkCore.Tests.Suites;

/// <summary>Each operation of a migration. The suite runs it, and reads the schema back with SQLite's scaffolder.</summary>
public abstract class MigrationsSuite<TTarget>(MigrationsSuite<TTarget>.Model fixture)
    : MigrationsTestBase<MigrationsSuite<TTarget>.Model>(fixture)
    where TTarget : Target, new()
{
    protected override string NonDefaultCollation => "NOCASE";

    // SQLite has no schemas, and its scaffolder reads none of the others.
    protected override bool AssertSchemaNames => false;

    protected override bool AssertComments => false;

    protected override bool AssertComputedColumns => false;

    protected override bool AssertCollations => false;

    protected override bool AssertIndexFilters => false;

    protected override bool AssertConstraintNames => false;

    public override Task Add_required_primitive_collection_with_custom_default_value_sql_to_existing_table() =>
        Add_required_primitive_collection_with_custom_default_value_sql_to_existing_table_core("'[7]'");

    public override Task Add_required_primitve_collection_with_custom_default_value_sql_to_existing_table() =>
        Add_required_primitve_collection_with_custom_default_value_sql_to_existing_table_core("'[7]'");

    /// <summary>EF Core skips this one and the next for all providers.</summary>
    [ConditionalFact]
    public override Task Add_required_primitive_collection_with_custom_converter_to_existing_table() =>
        base.Add_required_primitive_collection_with_custom_converter_to_existing_table();

    [ConditionalFact]
    public override Task Add_required_primitve_collection_with_custom_converter_to_existing_table() =>
        base.Add_required_primitve_collection_with_custom_converter_to_existing_table();

    /// <summary>The tests count the tables, so they do not get to see that of the runtime.</summary>
    protected override Task Test(
        IModel sourceModel,
        IModel targetModel,
        IReadOnlyList<MigrationOperation> operations,
        Action<DatabaseModel>? asserter,
        MigrationsSqlGenerationOptions migrationsSqlGenerationOptions = default)
    {
        // Some tests compare the log with their own SQL.
        Fixture.TestSqlLoggerFactory.Clear();
        return base.Test(sourceModel, targetModel, operations, AssertOwnTables, migrationsSqlGenerationOptions);

        void AssertOwnTables(DatabaseModel database)
        {
            if (database.Tables.FirstOrDefault(table => table.Name == "_raft") is { } ofRuntime)
            {
                database.Tables.Remove(ofRuntime);
            }

            asserter?.Invoke(database);
        }
    }

    public sealed class Model : MigrationsFixtureBase
    {
        public override RelationalTestHelpers TestHelpers { get; } = new PlainHelpers();

        protected override string StoreName => "Migrations";

        protected override ITestStoreFactory TestStoreFactory => new TTarget();

        [SuppressMessage("Usage", "EF1001", Justification = "The suite asks for the provider's own.")]
        protected override IServiceCollection AddServices(IServiceCollection serviceCollection) =>
            base.AddServices(serviceCollection).AddScoped<IDatabaseModelFactory, SqliteDatabaseModelFactory>();
    }
}
