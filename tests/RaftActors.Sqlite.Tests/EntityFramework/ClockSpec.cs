using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.ValueGeneration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftActors.EntityFrameworkCore;
using RaftActors.Sqlite.Tests.Moves;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>The ways by which an injected clock reaches an entity.</summary>
public sealed class ClockSpec
{
    private interface IClock
    {
        DateTimeOffset Now { get; }
    }

    private interface IStamped
    {
        void Touch(DateTimeOffset now);
    }

    [Theory]
    [InlineData(typeof(Intercepted))]
    [InlineData(typeof(InConstructor))]
    [InlineData(typeof(BehindInterface))]
    [InlineData(typeof(BehindDelegate))]
    [InlineData(typeof(InHelper))]
    [InlineData(typeof(Generated))]
    [InlineData(typeof(WithFallback))]
    [InlineData(typeof(Observing))]
    public void Clock_of_the_member_must_be_refused_at_the_start_and_the_replicated_one_be_stored(Type context)
    {
        Type machine = typeof(Diary<>).MakeGenericType(context);
        foreach (TimeProvider local in (TimeProvider[])[TimeProvider.System, new Skewed()])
        {
            Assert.Matches("from TimeProvider.GetUtcNow.*ReplicatedTime", WhyRefused(Activator.CreateInstance(machine, local)!));
        }

        using BankCluster members = new(() => Activator.CreateInstance(machine, [null])!);
        string now = members.Cluster.Propose(members.Leader, new Run(""));

        Assert.All(members.Cluster.Members, member => Assert.Equal(now, members.Cluster.Query(member, new Ask(""))));
    }

    [Theory]
    [InlineData(typeof(InNullable))]
    [InlineData(typeof(FromTicks))]
    [InlineData(typeof(Interpolated))]
    [InlineData(typeof(InBuilder))]
    [InlineData(typeof(InArray))]
    [InlineData(typeof(InSpan))]
    [InlineData(typeof(InList))]
    [InlineData(typeof(InJson))]
    [InlineData(typeof(InOutParameter))]
    [InlineData(typeof(InTask))]
    [InlineData(typeof(ByReflection))]
    [InlineData(typeof(BySql))]
    public void Time_must_be_followed_through_other_values(Type context)
    {
        Assert.Contains("from TimeProvider.GetUtcNow", WhyRefused(context, TimeProvider.System));
        Assert.Null(WhyRefused(context, null));
    }

    [Theory]
    [InlineData(typeof(Resolved))]
    [InlineData(typeof(ResolvedForHelper))]
    [InlineData(typeof(InResolvedService))]
    [InlineData(typeof(FallsBack))]
    public void Other_clock_must_be_refused_although_the_context_has_the_replicated_one(Type context) =>
        Assert.Matches("from (TimeProvider.System|a TimeProvider that is not known)", WhyRefused(context, null));

    [Fact]
    public void Time_that_CreateContext_passes_must_be_refused() =>
        Assert.Contains("sets Page.At from TimeProvider.GetUtcNow", WhyRefused(new PassesTime(TimeProvider.System)));

    [Fact]
    public void Clock_that_handlers_set_must_be_accepted_beside_one_that_is_not_stored() =>
        Assert.Null(WhyRefused(new Diary<Measuring>(new Settable())));

    private static string? WhyRefused(Type context, TimeProvider? injected) =>
        WhyRefused(Activator.CreateInstance(typeof(Diary<>).MakeGenericType(context), [injected])!);

    private static string? WhyRefused(object machine)
    {
        using TemporaryFolder folder = new();
        return Record.Exception(() => ((IStateOnDisk)machine).OpenStore(folder.Path).Dispose())?.Message;
    }

    private static void StampAll(ChangeTracker tracker, TimeProvider clock)
    {
        foreach (EntityEntry entry in tracker.Entries())
        {
            entry.CurrentValues["At"] = clock.GetLocalNow();
        }
    }

    private sealed class Diary<TContext>(TimeProvider? injected)
        : DbContextStateMachine<TContext>, IStateMachine<Run>, ITimedApply<Run, string>, IAnswer<Ask, string>
        where TContext : Pages
    {
        public string Apply(Run command, IApplyContext context)
        {
            Db.Add(new Page());
            Db.SaveChanges();
            return $"{context.Now:O}";
        }

        public string Answer(Ask query) => $"{Db.Set<Page>().Single().At:O}";

        protected override TContext CreateContext(DbContextOptions<TContext> options, int version) =>
            (TContext)Activator.CreateInstance(typeof(TContext), options, injected ?? ReplicatedTime)!;
    }

    private sealed class PassesTime(TimeProvider clock) : DbContextStateMachine<AtTime>
    {
        protected override AtTime CreateContext(DbContextOptions<AtTime> options, int version) => new(options, clock.GetUtcNow());
    }

    private sealed class Page : IStamped
    {
        public int Id { get; set; }

        public DateTimeOffset At { get; set; }

        public void Touch(DateTimeOffset now) => At = now;
    }

    private class Pages(DbContextOptions options) : DbContext(options)
    {
        protected Page Added => ChangeTracker.Entries<Page>().Single().Entity;

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Page>();
    }

    private class Intercepted(DbContextOptions options, TimeProvider clock) : Pages(options)
    {
        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) => optionsBuilder.AddInterceptors(new Stamps(clock));
    }

    private sealed class Stamps(TimeProvider? clock) : SaveChangesInterceptor
    {
        private readonly TimeProvider _clock = clock ?? TimeProvider.System;

        public override InterceptionResult<int> SavingChanges(DbContextEventData eventData, InterceptionResult<int> result)
        {
            DateTimeOffset now = _clock.GetUtcNow();
            eventData.Context!.ChangeTracker.Entries<IStamped>().ToList().ForEach(entry => entry.Entity.Touch(now));
            return result;
        }
    }

    private sealed class Measuring(DbContextOptions options, TimeProvider clock) : Intercepted(options, clock)
    {
        private readonly TimeProvider _real = TimeProvider.System;

        public DateTimeOffset LastSave { get; private set; }

        public override int SaveChanges()
        {
            LastSave = _real.GetUtcNow();
            return base.SaveChanges();
        }
    }

    private class AtTime(DbContextOptions options, DateTimeOffset now) : Pages(options)
    {
        public override int SaveChanges()
        {
            Added.At = now;
            return base.SaveChanges();
        }
    }

    private sealed class InConstructor(DbContextOptions options, TimeProvider clock) : AtTime(options, clock.GetUtcNow());

    private sealed class BehindInterface : Pages
    {
        public BehindInterface(DbContextOptions options, TimeProvider clock)
            : this(options, new Adapter(clock))
        {
        }

        private BehindInterface(DbContextOptions options, IClock clock)
            : base(options) => SavingChanges += (_, _) => Added.At = clock.Now;
    }

    private sealed class BehindDelegate(DbContextOptions options, TimeProvider clock) : Pages(options)
    {
        private readonly Func<DateTimeOffset> _now = clock.GetUtcNow;

        public override int SaveChanges()
        {
            Added.At = _now();
            return base.SaveChanges();
        }
    }

    private sealed class InHelper(DbContextOptions options, TimeProvider clock) : Pages(options)
    {
        public override int SaveChanges()
        {
            StampAll(ChangeTracker, clock);
            return base.SaveChanges();
        }
    }

    private sealed class Generated(DbContextOptions options, TimeProvider clock) : Pages(options)
    {
        public TimeProvider Clock => clock;

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Page>().Property(page => page.At).HasValueGenerator<Times>();
    }

    private abstract class Stamping(DbContextOptions options, TimeProvider clock) : Pages(options)
    {
        protected static IServiceProvider Services { get; } =
            new ServiceCollection().AddSingleton(TimeProvider.System).AddSingleton<IClock, Adapter>().BuildServiceProvider();

        protected TimeProvider Clock => clock;

        public override int SaveChanges()
        {
            Stamp(Added);
            return base.SaveChanges();
        }

        protected static DateTimeOffset Parse(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

        protected abstract void Stamp(Page page);
    }

    private sealed class InNullable(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page)
        {
            DateTimeOffset? now = Clock.GetUtcNow();
            page.At = now.Value;
        }
    }

    private sealed class FromTicks(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page)
        {
            DateTimeOffset now = new(Clock.GetUtcNow().Ticks, TimeSpan.Zero);
            page.At = now.ToUniversalTime();
        }
    }

    private sealed class Interpolated(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = Parse($" {Clock.GetUtcNow():O}");
    }

    private sealed class InBuilder(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page)
        {
            StringBuilder text = new();
            text.Append(' ').Append(Clock.GetUtcNow());
            page.At = Parse(text.ToString());
        }
    }

    private sealed class InArray(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = new[] { page.At, Clock.GetUtcNow() }.Max();
    }

    private sealed class InSpan(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = Parse(string.Join(' ', "", "", Clock.GetUtcNow()));
    }

    private sealed class InList(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page)
        {
            List<DateTimeOffset> times = [Clock.GetUtcNow()];
            times.ForEach(time => page.At = time);
        }
    }

    private sealed class InJson(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = Parse(JsonSerializer.Serialize(new Visit { Start = Clock.GetUtcNow() }));
    }

    private sealed class InOutParameter(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page)
        {
            Read(out DateTimeOffset now);
            page.At = now;
        }

        private void Read(out DateTimeOffset now) => now = Clock.GetUtcNow();
    }

    private sealed class InTask(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = ReadAsync().Result;

        private async Task<DateTimeOffset> ReadAsync() => await Task.FromResult(Clock.GetUtcNow());
    }

    private sealed class ByReflection(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => typeof(Page).GetProperty("At")!.SetValue(page, Clock.GetUtcNow());
    }

    private sealed class BySql(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => Database.ExecuteSql($"UPDATE Page SET At = {Clock.GetUtcNow()}");
    }

    private sealed class WithFallback(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        private readonly TimeProvider? _optional = clock;

        protected override void Stamp(Page page) => page.At = (_optional ?? TimeProvider.System).GetUtcNow();
    }

    private sealed class Resolved(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = Services.GetRequiredService<TimeProvider>().GetUtcNow();
    }

    private sealed class ResolvedForHelper(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => StampAll(ChangeTracker, (TimeProvider)Services.GetService(typeof(TimeProvider))!);
    }

    private sealed class InResolvedService(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        protected override void Stamp(Page page) => page.At = Services.GetRequiredService<IClock>().Now;
    }

    private sealed class FallsBack(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        private readonly TimeProvider? _optional = clock as Skewed;

        protected override void Stamp(Page page) => page.At = (_optional ?? TimeProvider.System).GetUtcNow();
    }

    private sealed class Observing(DbContextOptions options, TimeProvider clock) : Stamping(options, clock)
    {
        private static readonly Action<ILogger, string, Exception?> Log = LoggerMessage.Define<string>(LogLevel.Debug, 0, "{Text}");
        private readonly Dictionary<int, DateTimeOffset> _starts = [];

        protected override void Stamp(Page page)
        {
            Visit visit = new() { Start = TimeProvider.System.GetUtcNow(), Stamp = Clock.GetUtcNow() };
            _starts[page.Id] = visit.Start;
            Log(NullLogger.Instance, $"Saving at {DateTimeOffset.UtcNow.UtcDateTime:O}", null);
            page.At = Parse($" {visit.Stamp.UtcDateTime:O}");
            Services.GetService<Histogram<double>>()?.Record((DateTimeOffset.UtcNow - _starts[page.Id]).TotalSeconds);
        }
    }

    private sealed class Visit
    {
        public DateTimeOffset Start { get; init; }

        public DateTimeOffset Stamp { get; init; }
    }

    private sealed class Times : ValueGenerator<DateTimeOffset>
    {
        public override bool GeneratesTemporaryValues => false;

        public override DateTimeOffset Next(EntityEntry entry) => ((Generated)entry.Context).Clock.GetUtcNow();
    }

    private sealed class Adapter(TimeProvider clock) : IClock
    {
        public DateTimeOffset Now => clock.GetUtcNow();
    }

    private sealed class Skewed : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddSeconds(1);
    }

    private sealed class Settable : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
