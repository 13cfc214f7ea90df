using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.Moves;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>Deployments with migrations that <c>dotnet ef</c> has generated, in virtual time.</summary>
public sealed partial class MigrationSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void New_build_must_act_like_the_old_one_until_the_raise_and_in_a_replay(bool hadMigrations)
    {
        using BankCluster members = new(() => hadMigrations ? new PreviousCrm<MigratedContext>() : new PreviousCrm<Previous.CrmContext>());
        object Next() => hadMigrations ? new NextCrm((1, "Initial"), (2, "Second")) : new NextCrm((2, "Second"));
        Enroll(members, "a");
        foreach (NodeId member in members.Cluster.Members)
        {
            Enroll(members, $"before {member}");
            AssertAgree(members, version: 1);
            members.Deploy(Next, member);
        }

        members.Until(status => status.EffectiveVersion == 2);
        Assert.Equal(12.5m, Enroll(members, "after"));
        Assert.Contains("UNIQUE", Assert.Throws<CommandRejectedException>(() => Enroll(members, "a")).Message, StringComparison.Ordinal);
        NodeId replaying = members.Follower;
        members.Cluster.Stop(replaying);
        Directory.Delete(members.Cluster.StateDirectoryOf(replaying), recursive: true);
        members.Start(replaying);

        Assert.Equal(Masked(OnPlainSqlite()), Masked(AssertAgree(members, version: 2)));
    }

    [Fact]
    public void Failed_migration_must_be_undone_and_leave_the_rollback_open()
    {
        using BankCluster members = new(() => new PreviousCrm<MigratedContext>());
        Enroll(members, "twice");
        Enroll(members, "twice");
        string[] before = AssertAgree(members, version: 1);

        members.Deploy(() => new NextCrm((1, "Initial"), (2, "Second")));

        StreamStatus failed = members.Until(status => status.HealthReason?.Contains("UNIQUE", StringComparison.Ordinal) == true);
        Assert.True(failed.IsRollbackPossible);
        Assert.Equal(before, members.Cluster.Query(members.Leader, new Dump()));
        Assert.Equal(7.5m, Enroll(members, "twice"));
    }

    [Fact]
    public void Build_that_changes_a_deployed_version_must_not_start()
    {
        using BankCluster members = new(() => new PreviousCrm<MigratedContext>());
        Enroll(members, "a");
        AssertAgree(members, version: 1);
        NodeId member = members.Follower;

        Assert.Contains("Version 1 is in effect without the migration", WhyFailed(() => new NextCrm((1, "Second"))));
        Assert.Contains("Add [2] = \"Second\" to NextCrm.Migrations", WhyFailed(() => new NextCrm((1, "Initial"))));
        Assert.Contains("no longer has Orders.Total. Override Forgetful.CreateContext", WhyFailed(() => new Forgetful()));
        Assert.Contains("no longer has Customers.Fax. Override Faxless.CreateContext", WhyFailed(() => new Faxless()));
        members.Restart(member, () => new PreviousCrm<MigratedContext>());
        AssertAgree(members, version: 1);

        string? WhyFailed(Func<object> build)
        {
            members.Restart(member, build);
            return members.Until(status => status.Node == member && status.Health == StreamHealth.Failed).FailureReason;
        }
    }

    [Fact]
    public void Replay_must_stop_at_a_schema_that_the_build_cannot_run_on_even_if_the_handler_catches_everything()
    {
        using BankCluster members = new(() => new PreviousCrm<MigratedContext>());
        Enroll(members, "a");
        members.Deploy(() => new NextCrm((1, "Initial"), (2, "Second")));
        AssertAgree(members, version: 2);
        NodeId member = members.Follower;
        members.Deploy(() => new Faxless(), member);
        members.Cluster.Stop(member);
        Directory.Delete(members.Cluster.StateDirectoryOf(member), recursive: true);

        members.Start(member);

        Assert.Contains("no longer has Customers.Fax", members.Until(status => status.Health == StreamHealth.Failed).FailureReason);
        members.Restart(member, () => new NextCrm((1, "Initial"), (2, "Second")));
        AssertAgree(members, version: 2);
    }

    [Fact]
    public void Changed_model_without_migrations_must_not_start()
    {
        using BankCluster members = new(() => new PreviousCrm<Previous.CrmContext>());
        Enroll(members, "a");
        AssertAgree(members, version: 1);

        members.Restart(members.Follower, () => new PreviousCrm<Widened>());

        Assert.Contains("no column Customers.Email", members.Until(status => status.Health == StreamHealth.Failed).FailureReason);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Raise_must_neither_repeat_nor_revert_what_an_imported_history_lists(int version)
    {
        using TemporaryFolder folder = new();
        NextCrm machine = new((1, "Initial"), (2, "Second"));
        using IStateStore store = ((IStateOnDisk)machine).OpenStore(folder.Path);
        store.BeginBatch();
        store.BeginVersionRaise(default, default);
        machine.OnVersionRaised(0, 2);
        string[] imported = machine.Answer(new Dump());

        machine.OnVersionRaised(0, version);

        Assert.Equal(imported, machine.Answer(new Dump()));
    }

    private static decimal Enroll(BankCluster members, string name) => members.Cluster.Propose(members.Leader, new Enroll(name, 2.5m));

    private static string[] AssertAgree(BankCluster members, int version)
    {
        // Long enough for a comparison of the digests.
        members.Cluster.Advance(TimeSpan.FromSeconds(3));
        string[] rows = members.Cluster.Query(members.Leader, new Dump());
        foreach (NodeId member in members.Cluster.Members)
        {
            members.Until(status => status.Node == member && status.Health == StreamHealth.Healthy && status.EffectiveVersion == version);
            Assert.Equal(rows, members.Cluster.Query(member, new Dump()));
        }

        return rows;
    }

    private static string[] OnPlainSqlite()
    {
        using SqliteConnection plain = new("Data Source=:memory:");
        plain.Open();
        DbContextOptions options = new DbContextOptionsBuilder().UseSqlite(plain).Options;
        using MigratedContext previous = new(options);
        previous.Database.Migrate();
        foreach (string name in (string[])["a", "before 1", "before 2", "before 3"])
        {
            previous.Add(new Previous.Customer { Name = name, Orders = { new() { Total = 2.5m } } });
            previous.SaveChanges();
        }

        using Next.CrmContext next = new(options);
        next.Database.Migrate();
        next.Add(new Next.Customer { FullName = "after", Orders = { new() { Total = 2.5m } } });
        next.SaveChanges();
        return Dump.Of(plain);
    }

    private static IEnumerable<string> Masked(string[] rows) => rows.Select(row => Generated().Replace(row, "*"));

    [GeneratedRegex(@"[0-9A-F-]{36}|(?<=^__EFMigrationsHistory.*\|).*")]
    private static partial Regex Generated();

    private sealed class Faxless() : NextCrm((1, "Initial"), (2, "Second")), IApply<Enroll, decimal>
    {
        decimal IApply<Enroll, decimal>.Apply(Enroll command) => Record.Exception(() => Apply(command)) is null ? 1 : 0;

        protected override Next.CrmContext CreateContext(DbContextOptions<Next.CrmContext> options, int version) => new(options);
    }

    private sealed class Forgetful() : NextCrm((1, "Initial"), (2, "Second"))
    {
        protected override Next.CrmContext CreateContext(DbContextOptions<Next.CrmContext> options, int version) =>
            version < 2 ? new WithoutTotal(options) : new Next.CrmContext(options);
    }

    private sealed class WithoutTotal(DbContextOptions options) : WithFax(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Next.Order>().Ignore(order => order.Total);
        }
    }

    private sealed class Widened(DbContextOptions options) : Previous.CrmContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Previous.Customer>().Property<string>("Email");
        }
    }
}
