using RaftActors.EntityFrameworkCore.Tests.Suites;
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
}
