using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.ValueGeneration;
using RaftActors.EntityFrameworkCore;
using RaftActors.Internal.Members.FsmCaller.Inspection;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>What is decided from the classes alone, before the first command.</summary>
[Trait("Tier", "Extended")]
public sealed class ModelSpec
{
    private interface IAudited
    {
        DateTime Changed { get; set; }
    }

    [Theory]
    [InlineData(typeof(Of<Initialized>), "Initialized sets Initialized.Id from Guid.NewGuid")]
    [InlineData(typeof(Of<Derived>), "Base`1.Touch sets Derived.Changed from DateTimeOffset.UtcNow")]
    [InlineData(typeof(Auditing), "sets Harmless.Changed from DateTime.UtcNow")]
    [InlineData(typeof(Of<Made>), "Made.Create sets Made.Changed from TimeProvider.System")]
    [InlineData(typeof(Intercepted), "Stamps.SavingChanges sets an entry's CurrentValue from DateTime.UtcNow")]
    [InlineData(typeof(Generating), "Codes.Next sets Harmless.Code from Guid.NewGuid")]
    [InlineData(typeof(WithoutOptions), "needs a constructor that takes only DbContextOptions<WithoutOptions>")]
    [InlineData(typeof(IgnoringOptions), "does not use the member's database")]
    [InlineData(typeof(Of<Harmless>), null)]
    [InlineData(typeof(Exempt), null)]
    public void Context_that_would_make_members_differ_must_be_refused_at_the_start(Type context, string? reason)
    {
        using TemporaryFolder folder = new();
        IStateOnDisk machine = (IStateOnDisk)Activator.CreateInstance(typeof(Machine<>).MakeGenericType(context))!;

        Exception? refusal = Record.Exception(() => machine.OpenStore(folder.Path).Dispose());

        Assert.Matches(reason ?? "^$", refusal?.Message ?? "");
    }

    [Theory]
    [InlineData(typeof(Reporter), null)]
    [InlineData(typeof(PassesState), "the field")]
    public void Query_must_stay_in_turn_only_if_its_context_gets_mutable_state(Type machine, string? reason) =>
        Assert.Matches(reason ?? "^$", QueryProfile.Of(machine, typeof(Ask)).WhyInTurn ?? "");

    private sealed class Machine<TContext> : DbContextStateMachine<TContext>
        where TContext : DbContext;

    private class Reporter : DbContextStateMachine<Library>, IStateMachine<Run>, IApply<Run, string>, IAnswer<Ask, string>
    {
        private static readonly Func<Library, string> First = EF.CompileQuery((Library db) => db.Genres.Select(g => g.Id).First());

        public string Apply(Run command) => First(Db);

        public string Answer(Ask query) => First(Db) + Db.Books.Count();
    }

    private sealed class PassesState : Reporter
    {
        private int _contexts;

        protected override Library CreateContext(DbContextOptions<Library> options, int version) =>
            new(options) { IsPlain = _contexts++ < 0 };
    }

    private class Of<TEntity>(DbContextOptions options) : DbContext(options)
        where TEntity : class
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<TEntity>();
    }

    private sealed class Auditing(DbContextOptions options) : Of<Harmless>(options)
    {
        public override async Task<int> SaveChangesAsync(CancellationToken cancellationToken = default)
        {
            DateTime now = DateTime.UtcNow;
            foreach (EntityEntry<IAudited> entry in ChangeTracker.Entries<IAudited>())
            {
                entry.Entity.Changed = now;
            }

            return await base.SaveChangesAsync(cancellationToken);
        }
    }

    private sealed class Intercepted(DbContextOptions options) : Of<Harmless>(options)
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.AddInterceptors(new Stamps());
    }

    private sealed class Stamps : SaveChangesInterceptor
    {
        public override InterceptionResult<int> SavingChanges(DbContextEventData eventData, InterceptionResult<int> result)
        {
            eventData.Context!.ChangeTracker.Entries().First().Property("Changed").CurrentValue = DateTime.UtcNow;
            return result;
        }
    }

    private sealed record Made(int Id, DateTimeOffset Changed, string Code)
    {
        public static Made Create(string? code) => new(0, TimeProvider.System.GetUtcNow(), code is null ? "none" : code.Trim());
    }

    private sealed class Generating(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Harmless>().Property(entity => entity.Code).HasValueGenerator<Codes>();
    }

    private sealed class Exempt(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Initialized>().Property(entity => entity.Id).HasAnnotation("RaftActors:SetByCommands", true);
    }

    private sealed class WithoutOptions : DbContext;

    private sealed class IgnoringOptions : DbContext
    {
        public IgnoringOptions(DbContextOptions options) => _ = options;

        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.UseSqlite("Data Source=:memory:");
    }

    private sealed class Codes : ValueGenerator<string>
    {
        public override bool GeneratesTemporaryValues => false;

        public override string Next(EntityEntry entry) => Guid.NewGuid().ToString("N")[..8];
    }

    private sealed class Initialized
    {
        public Guid Id { get; set; } = Guid.NewGuid();
    }

    private abstract class Base<TKey>
    {
        public TKey? Id { get; set; }

        public DateTime Changed { get; private set; }

        public void Touch() => Changed = Now().UtcDateTime;

        private static DateTimeOffset Now() => DateTimeOffset.UtcNow;
    }

    private sealed class Derived : Base<int>;

    private sealed class Harmless : IAudited
    {
        private readonly List<DateTime> _notMapped = [];

        public int Id { get; set; }

        public string Code { get; set; } = "";

        public DateTime Changed { get; set; }

        public bool IsStale => Changed < DateTime.UtcNow;

        public void Rename(string code)
        {
            _notMapped.Add(DateTime.UtcNow);
            Code = code;
        }
    }
}
