using Microsoft.EntityFrameworkCore.Query;
using RaftActors.EntityFrameworkCore.Tests.Suites;
using Xunit.Abstractions;
using static RaftActors.EntityFrameworkCore.Tests.Stores.Target;

namespace RaftActors.EntityFrameworkCore.Tests;

/// <summary>The same suites on a plain file, which shows which failures are not ours.</summary>
public static class OnSqlite
{
    [Trait("Tier", "Extended")]
    public sealed class Updates(Tph<Plain> fixture) : UpdatesSuite<Tph<Plain>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class UpdatesAutocommit(Tph<PlainAutocommit> fixture) : UpdatesSuite<Tph<PlainAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class UpdatesTpt(Tpt<Plain> fixture) : UpdatesSuite<Tpt<Plain>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class UpdatesTptAutocommit(Tpt<PlainAutocommit> fixture) : UpdatesSuite<Tpt<PlainAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class UpdatesTpc(Tpc<Plain> fixture) : UpdatesSuite<Tpc<Plain>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class UpdatesTpcAutocommit(Tpc<PlainAutocommit> fixture) : UpdatesSuite<Tpc<PlainAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NonSharedModelUpdates(NonSharedFixture fixture) : NonSharedModelUpdatesSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NonSharedModelUpdatesAutocommit(NonSharedFixture fixture) : NonSharedModelUpdatesSuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class GraphUpdates(SnapshotGraph<Plain> fixture) : GraphUpdatesSuite<SnapshotGraph<Plain>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class GraphUpdatesAutocommit(SnapshotGraph<PlainAutocommit> fixture)
        : GraphUpdatesSuite<SnapshotGraph<PlainAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NotifyingGraphUpdates(NotifyingGraph<Plain> fixture) : GraphUpdatesSuite<NotifyingGraph<Plain>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NotifyingGraphUpdatesAutocommit(NotifyingGraph<PlainAutocommit> fixture)
        : GraphUpdatesSuite<NotifyingGraph<PlainAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ProxyGraphUpdates(ProxyGraphUpdatesSuite<Plain>.Model fixture) : ProxyGraphUpdatesSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ProxyGraphUpdatesAutocommit(ProxyGraphUpdatesSuite<PlainAutocommit>.Model fixture)
        : ProxyGraphUpdatesSuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class StoreGenerated(StoreGeneratedSuite<Plain>.Model fixture) : StoreGeneratedSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class StoreGeneratedAutocommit(StoreGeneratedSuite<PlainAutocommit>.Model fixture)
        : StoreGeneratedSuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class StoreGeneratedFixup(StoreGeneratedFixupSuite<Plain>.Model fixture) : StoreGeneratedFixupSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class StoreGeneratedFixupAutocommit(StoreGeneratedFixupSuite<PlainAutocommit>.Model fixture)
        : StoreGeneratedFixupSuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class StoreValueGeneration(StoreValueGenerationSuite<Plain>.Model fixture) : StoreValueGenerationSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ValueConverters(ValueConvertersSuite<Plain>.Model fixture) : ValueConvertersSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class Concurrency(ConcurrencySuite<Plain>.Model fixture) : ConcurrencySuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ConcurrencyAutocommit(ConcurrencySuite<PlainAutocommit>.Model fixture) : ConcurrencySuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class Transactions(TransactionsSuite<Plain>.Model fixture) : TransactionsSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class TransactionInterception(Intercepted<Plain> fixture)
        : TransactionInterceptionTestBase(fixture), IClassFixture<Intercepted<Plain>>;

    [Trait("Tier", "Extended")]
    public sealed class CommandInterception(Intercepted<Plain> fixture)
        : CommandInterceptionTestBase(fixture), IClassFixture<Intercepted<Plain>>;

    [Trait("Tier", "Extended")]
    public sealed class SaveChangesInterception(Intercepted<Plain> fixture)
        : SaveChangesInterceptionTestBase(fixture), IClassFixture<Intercepted<Plain>>;

    [Trait("Tier", "Extended")]
    public sealed class Migrations(MigrationsSuite<Plain>.Model fixture) : MigrationsSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class Migrator(MigratorSuite<Plain>.Model fixture) : MigratorSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdates(BulkNorthwind<Plain> fixture, ITestOutputHelper output) : BulkUpdatesSuite<Plain>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesAutocommit(BulkNorthwind<PlainAutocommit> fixture, ITestOutputHelper output)
        : BulkUpdatesSuite<PlainAutocommit>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTph(BulkUpdatesTphSuite<Plain>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTphSuite<Plain>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTphAutocommit(BulkUpdatesTphSuite<PlainAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTphSuite<PlainAutocommit>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTpt(BulkUpdatesTptSuite<Plain>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTptSuite<Plain>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTptAutocommit(BulkUpdatesTptSuite<PlainAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTptSuite<PlainAutocommit>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTpc(BulkUpdatesTpcSuite<Plain>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTpcSuite<Plain>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesTpcAutocommit(BulkUpdatesTpcSuite<PlainAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTpcSuite<PlainAutocommit>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class NonSharedModelBulkUpdates(NonSharedFixture fixture) : NonSharedModelBulkUpdatesSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NonSharedModelBulkUpdatesAutocommit(NonSharedFixture fixture)
        : NonSharedModelBulkUpdatesSuite<PlainAutocommit>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class FromSql(Northwind<Plain, NoopModelCustomizer> fixture) : FromSqlSuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class SqlQuery(Northwind<Plain, NoopModelCustomizer> fixture) : SqlQuerySuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ScalarSqlQuery(Northwind<Plain, NoopModelCustomizer> fixture) : ScalarSqlQuerySuite<Plain>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class SqlExecutor(Northwind<Plain, SqlExecutorModelCustomizer> fixture) : SqlExecutorSuite<Plain>(fixture);
}
