using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.Moves;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>A deployment that adds a soft delete to a tenant's filter, and a cascade, in an application with compiled queries.</summary>
public sealed class DeploymentSpec
{
    [Fact]
    public void New_build_must_give_the_old_results_until_the_raise_and_its_own_afterwards()
    {
        using BankCluster members = new(() => new Notes<Notebook>());
        NodeId first = members.Follower;
        Assert.Equal("1", Do("b", "add"));
        members.Deploy(() => new Notes<SoftDeleting>(), first);
        ActOnOldSchema();
        members.Deploy(() => new Notes<Notebook>(), first);
        foreach (NodeId member in members.Cluster.Members)
        {
            ActOnOldSchema();
            members.Deploy(() => new Notes<SoftDeleting>(), member);
        }

        members.Until(status => status.EffectiveVersion == 2);
        Assert.Equal(["1", "0", "1", "0"], [Do("a", "add"), Do("a", "unbind"), Do("a", "add"), Do("a", "hide")]);

        // The compiled queries now serve both schemas in one process, as they do for the streams of a catalog.
        members.Cluster.Stop(first);
        Directory.Delete(members.Cluster.StateDirectoryOf(first), recursive: true);
        members.Start(first);
        AssertAll(ofTenant: 0, rows: 2);

        string Do(string tenant, string what) => members.Cluster.Propose(members.Leader, new Edit(tenant, what));

        void ActOnOldSchema()
        {
            Assert.Equal(["1", "1"], [Do("a", "add"), Do("a", "unbind")]);
            AssertAll(ofTenant: 1, rows: 2);
            Assert.Equal("0", Do("a", "clear"));
            AssertAll(ofTenant: 0, rows: 1);
        }

        void AssertAll(int ofTenant, int rows)
        {
            members.Cluster.Advance(TimeSpan.FromSeconds(3));
            Assert.All(members.Cluster.Members, member =>
            {
                Assert.Equal($"{ofTenant} {ofTenant} {ofTenant} {rows}", members.Cluster.Query(member, new Ask("a")));
                Assert.Equal($"1 1 1 {rows}", members.Cluster.Query(member, new Ask("b")));
                Assert.Equal(StreamHealth.Healthy, members.Cluster.Status(member).Health);
            });
        }
    }

    [Fact]
    public void Filter_that_changes_on_older_columns_must_be_refused_at_the_start_and_leave_the_rollback_open()
    {
        using BankCluster members = new(() => new Notes<Notebook>());
        members.Cluster.Propose(members.Leader, new Edit("a", "add"));
        members.Cluster.Advance(TimeSpan.FromSeconds(3));
        NodeId member = members.Follower;

        members.Restart(member, () => new Notes<OnlyPinned>());

        Assert.Contains("the query filter of Notes has changed", members.Until(s => s.Health == StreamHealth.Failed).FailureReason);
        members.Deploy(() => new Notes<Notebook>(), member);
        Assert.Equal("1 1 1 1", members.Cluster.Query(member, new Ask("a")));
    }

    [Fact]
    public void Seeding_in_a_replay_must_get_the_context_of_its_version()
    {
        using BankCluster members = new(() => new Seeded(1));
        members.Cluster.Propose(members.Leader, new Edit("a", "add"));
        foreach (NodeId member in members.Cluster.Members)
        {
            members.Deploy(() => new Seeded(2), member);
        }

        members.Until(status => status.EffectiveVersion == 2);
        NodeId replaced = members.Follower;
        members.Cluster.Stop(replaced);
        Directory.Delete(members.Cluster.StateDirectoryOf(replaced), recursive: true);
        members.Start(replaced);
        members.Cluster.Advance(TimeSpan.FromSeconds(3));

        // With the new filter, the first seeding would not have seen its own note.
        Assert.All(members.Cluster.Members, member => Assert.Equal("saw 1, saw 0", members.Cluster.Query(member, new Ask("a"))));
    }

    internal sealed record Edit(string Tenant, string What) : ICommand<string>;

    private sealed record Total(int Rows);

    private sealed class Notes<TContext> : DbContextStateMachine<TContext>, IStateMachine<Edit>, IApply<Edit, string>, IAnswer<Ask, string>
        where TContext : Notebook
    {
        private static readonly Func<TContext, int, IEnumerable<Notebook.Note>> After =
            EF.CompileQuery((TContext db, int id) => db.Notes.Include(n => n.Binder).Where(n => n.Id > id));

        private static readonly Func<TContext, Task<int>> Count =
            EF.CompileAsyncQuery((TContext db) => db.Notes.FromSqlRaw("SELECT * FROM Notes").Count());

        private static readonly Func<TContext, IAsyncEnumerable<Notebook.Note>> All = EF.CompileAsyncQuery((TContext db) => db.Notes);

        private static readonly Func<TContext, Total> Rows =
            EF.CompileQuery((TContext db) => db.Database.SqlQueryRaw<Total>("SELECT count(*) AS Rows FROM Notes").Single());

        public override int StateMachineVersion => typeof(TContext) == typeof(Notebook) ? 1 : 2;

        protected override Dictionary<int, string> Migrations => typeof(TContext) == typeof(SoftDeleting) ? new() { [2] = "Second" } : [];

        public string Apply(Edit command)
        {
            Db.Tenant = command.Tenant;
            List<Notebook.Note> notes = [.. After(Db, 0)];
            Action edit = command.What switch
            {
                "add" => () => Db.Notes.Add(new() { Tenant = command.Tenant, Binder = new() }),
                "unbind" => () => Db.RemoveRange(notes.Select(note => note.Binder!)),
                "hide" => () => Db.Entry(notes[0]).Property(note => note.IsDeleted).CurrentValue = true,
                _ => () => Db.Notes.RemoveRange(Db.Notes),
            };
            edit();
            notes.ForEach(note => Db.Entry(note).DetectChanges());
            Db.SaveChanges();
            return $"{After(Db, 0).Count()}";
        }

        public string Answer(Ask query)
        {
            Db.Tenant = query.Name;
            return $"{Db.Notes.Count()} {Count(Db).Result} {All(Db).ToBlockingEnumerable().Count()} {Rows(Db).Rows}";
        }
    }

    private sealed class Seeded(int build)
        : DbContextStateMachine<Notebook>, IStateMachine<Edit>, IApply<Edit, string>, IAnswer<Ask, string>
    {
        public override int StateMachineVersion => build;

        protected override Dictionary<int, string> Migrations => build == 1 ? [] : new() { [2] = "Second" };

        public string Apply(Edit command) => $"{Db.Notes.Count()}";

        public string Answer(Ask query) => string.Join(", ", Db.Notes.IgnoreQueryFilters().OrderBy(n => n.Id).Select(n => n.Text));

        protected override Notebook CreateContext(DbContextOptions<Notebook> options, int version)
        {
            options = new DbContextOptionsBuilder<Notebook>(options).UseSeeding(Seed).Options;
            return version == 1 ? new Notebook(options) : new MigratedToPinned(options);
        }

        private static void Seed(DbContext db, bool _)
        {
            Notebook.Note note = db.Add(new Notebook.Note { Tenant = "a" }).Entity;
            db.SaveChanges();
            note.Text = $"saw {db.Set<Notebook.Note>().Count()}";
            db.SaveChanges();
        }
    }

    private sealed class MigratedToPinned(DbContextOptions options) : OnlyPinned(options)
    {
        [DbContext(typeof(MigratedToPinned))]
        [Migration("20260101000000_First")]
        internal sealed class First : Builds.Step<DbContext, Notebook>;

        [DbContext(typeof(MigratedToPinned))]
        [Migration("20260102000000_Second")]
        internal sealed class Second : Builds.Step<Notebook, OnlyPinned>;

        [DbContext(typeof(MigratedToPinned))]
        internal sealed class Snapshot : Builds.SnapshotOf<OnlyPinned>;
    }

    private class OnlyPinned(DbContextOptions options) : Notebook(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            modelBuilder.Entity<Note>().HasQueryFilter(n => n.Tenant == Tenant && n.IsPinned);
        }
    }

    private sealed class SoftDeleting(DbContextOptions options) : Notebook(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Note>()
            .HasQueryFilter(n => n.Tenant == Tenant && !n.IsDeleted)
            .HasOne(n => n.Binder).WithMany(b => b.Notes).OnDelete(DeleteBehavior.Cascade);

        [DbContext(typeof(SoftDeleting))]
        [Migration("20260101000000_First")]
        internal sealed class First : Builds.Step<DbContext, Notebook>;

        [DbContext(typeof(SoftDeleting))]
        [Migration("20260102000000_Second")]
        internal sealed class Second : Builds.Step<Notebook, SoftDeleting>;

        [DbContext(typeof(SoftDeleting))]
        internal sealed class Snapshot : Builds.SnapshotOf<SoftDeleting>;
    }
}
