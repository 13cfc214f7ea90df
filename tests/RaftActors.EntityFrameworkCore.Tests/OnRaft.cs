using Microsoft.EntityFrameworkCore.Query;
using RaftActors.EntityFrameworkCore.Tests.Suites;
using Xunit.Abstractions;
using static RaftActors.EntityFrameworkCore.Tests.Stores.Target;

namespace RaftActors.EntityFrameworkCore.Tests;

/// <summary>The suites on <c>UseRaft</c>.</summary>
public static class OnRaft
{
    public sealed class Updates(Tph<Raft> fixture) : UpdatesSuite<Tph<Raft>>(fixture);

    public sealed class UpdatesAutocommit(Tph<RaftAutocommit> fixture) : UpdatesSuite<Tph<RaftAutocommit>>(fixture);

    public sealed class UpdatesTpt(Tpt<Raft> fixture) : UpdatesSuite<Tpt<Raft>>(fixture);

    public sealed class UpdatesTptAutocommit(Tpt<RaftAutocommit> fixture) : UpdatesSuite<Tpt<RaftAutocommit>>(fixture);

    public sealed class UpdatesTpc(Tpc<Raft> fixture) : UpdatesSuite<Tpc<Raft>>(fixture);

    public sealed class UpdatesTpcAutocommit(Tpc<RaftAutocommit> fixture) : UpdatesSuite<Tpc<RaftAutocommit>>(fixture);

    public sealed class NonSharedModelUpdates(NonSharedFixture fixture) : NonSharedModelUpdatesSuite<Raft>(fixture);

    public sealed class NonSharedModelUpdatesAutocommit(NonSharedFixture fixture) : NonSharedModelUpdatesSuite<RaftAutocommit>(fixture);

    public sealed class GraphUpdates(SnapshotGraph<Raft> fixture) : GraphUpdatesSuite<SnapshotGraph<Raft>>(fixture);

    public sealed class GraphUpdatesAutocommit(SnapshotGraph<RaftAutocommit> fixture)
        : GraphUpdatesSuite<SnapshotGraph<RaftAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NotifyingGraphUpdates(NotifyingGraph<Raft> fixture) : GraphUpdatesSuite<NotifyingGraph<Raft>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class NotifyingGraphUpdatesAutocommit(NotifyingGraph<RaftAutocommit> fixture)
        : GraphUpdatesSuite<NotifyingGraph<RaftAutocommit>>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ProxyGraphUpdates(ProxyGraphUpdatesSuite<Raft>.Model fixture) : ProxyGraphUpdatesSuite<Raft>(fixture);

    [Trait("Tier", "Extended")]
    public sealed class ProxyGraphUpdatesAutocommit(ProxyGraphUpdatesSuite<RaftAutocommit>.Model fixture)
        : ProxyGraphUpdatesSuite<RaftAutocommit>(fixture);

    public sealed class StoreGenerated(StoreGeneratedSuite<Raft>.Model fixture) : StoreGeneratedSuite<Raft>(fixture);

    public sealed class StoreGeneratedAutocommit(StoreGeneratedSuite<RaftAutocommit>.Model fixture)
        : StoreGeneratedSuite<RaftAutocommit>(fixture);

    public sealed class StoreGeneratedFixup(StoreGeneratedFixupSuite<Raft>.Model fixture) : StoreGeneratedFixupSuite<Raft>(fixture);

    public sealed class StoreGeneratedFixupAutocommit(StoreGeneratedFixupSuite<RaftAutocommit>.Model fixture)
        : StoreGeneratedFixupSuite<RaftAutocommit>(fixture);

    public sealed class StoreValueGeneration(StoreValueGenerationSuite<Raft>.Model fixture) : StoreValueGenerationSuite<Raft>(fixture);

    public sealed class ValueConverters(ValueConvertersSuite<Raft>.Model fixture) : ValueConvertersSuite<Raft>(fixture);

    public sealed class Concurrency(ConcurrencySuite<Raft>.Model fixture) : ConcurrencySuite<Raft>(fixture);

    public sealed class ConcurrencyAutocommit(ConcurrencySuite<RaftAutocommit>.Model fixture) : ConcurrencySuite<RaftAutocommit>(fixture);

    public sealed class Transactions(TransactionsSuite<Raft>.Model fixture) : TransactionsSuite<Raft>(fixture);

    public sealed class TransactionInterception(Intercepted<Raft> fixture)
        : TransactionInterceptionTestBase(fixture), IClassFixture<Intercepted<Raft>>;

    public sealed class CommandInterception(Intercepted<Raft> fixture)
        : CommandInterceptionTestBase(fixture), IClassFixture<Intercepted<Raft>>;

    public sealed class SaveChangesInterception(Intercepted<Raft> fixture)
        : SaveChangesInterceptionTestBase(fixture), IClassFixture<Intercepted<Raft>>;

    public sealed class Migrations(MigrationsSuite<Raft>.Model fixture) : MigrationsSuite<Raft>(fixture);

    public sealed class Migrator(MigratorSuite<Raft>.Model fixture) : MigratorSuite<Raft>(fixture);

    public sealed class BulkUpdates(BulkNorthwind<Raft> fixture, ITestOutputHelper output) : BulkUpdatesSuite<Raft>(fixture, output);

    [Trait("Tier", "Extended")]
    public sealed class BulkUpdatesAutocommit(BulkNorthwind<RaftAutocommit> fixture, ITestOutputHelper output)
        : BulkUpdatesSuite<RaftAutocommit>(fixture, output);

    public sealed class BulkUpdatesTph(BulkUpdatesTphSuite<Raft>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTphSuite<Raft>(fixture, output);

    public sealed class BulkUpdatesTphAutocommit(BulkUpdatesTphSuite<RaftAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTphSuite<RaftAutocommit>(fixture, output);

    public sealed class BulkUpdatesTpt(BulkUpdatesTptSuite<Raft>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTptSuite<Raft>(fixture, output);

    public sealed class BulkUpdatesTptAutocommit(BulkUpdatesTptSuite<RaftAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTptSuite<RaftAutocommit>(fixture, output);

    public sealed class BulkUpdatesTpc(BulkUpdatesTpcSuite<Raft>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTpcSuite<Raft>(fixture, output);

    public sealed class BulkUpdatesTpcAutocommit(BulkUpdatesTpcSuite<RaftAutocommit>.Model fixture, ITestOutputHelper output)
        : BulkUpdatesTpcSuite<RaftAutocommit>(fixture, output);

    public sealed class NonSharedModelBulkUpdates(NonSharedFixture fixture) : NonSharedModelBulkUpdatesSuite<Raft>(fixture);

    public sealed class NonSharedModelBulkUpdatesAutocommit(NonSharedFixture fixture)
        : NonSharedModelBulkUpdatesSuite<RaftAutocommit>(fixture);

    public sealed class FromSql(Northwind<Raft, NoopModelCustomizer> fixture) : FromSqlSuite<Raft>(fixture);

    public sealed class SqlQuery(Northwind<Raft, NoopModelCustomizer> fixture) : SqlQuerySuite<Raft>(fixture);

    public sealed class ScalarSqlQuery(Northwind<Raft, NoopModelCustomizer> fixture) : ScalarSqlQuerySuite<Raft>(fixture);

    public sealed class SqlExecutor(Northwind<Raft, SqlExecutorModelCustomizer> fixture) : SqlExecutorSuite<Raft>(fixture);
}
