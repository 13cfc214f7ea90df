using System.Data.Common;
using System.Globalization;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftActors.Internal.Members.FsmCaller.Inspection;

namespace RaftActors.Sqlite.Tests.Queries;

/// <summary>A handler overlaps with others only if it cannot notice.</summary>
[Trait("Tier", "Quick")]
public sealed class SharedFieldsSpec
{
    [Theory]
    [InlineData(typeof(Plain), null)]
    [InlineData(typeof(Logs), null)]
    [InlineData(typeof(UsesRepository), null)]
    [InlineData(typeof(UsesCounter), "the field")]
    [InlineData(typeof(UsesCache), "the field")]
    [InlineData(typeof(UsesAlias), "the field")]
    [InlineData(typeof(UsesCommand), "the field")]
    [InlineData(typeof(UsesStatic), "the field")]
    [InlineData(typeof(InLambda), "the field")]
    [InlineData(typeof(InIterator), "the field")]
    [InlineData(typeof(InTask), "the field")]
    [InlineData(typeof(InOverride), "the field")]
    [InlineData(typeof(InDelegate), "the field")]
    [InlineData(typeof(OnOtherThread), "threads")]
    public void Query_must_stay_in_turn_only_for_a_reason(Type query, string? reason) =>
        Assert.Matches(reason ?? "^$", QueryProfile.Of(typeof(Derived), query).WhyInTurn ?? "");

    [Fact]
    public void Queries_with_a_cached_command_must_wait_only_for_each_other()
    {
        QueryProfile profile = QueryProfile.Of(typeof(Prepared), typeof(UsesCommand));
        Assert.Null(profile.WhyInTurn);
        Assert.True(profile.SharesFieldsWith(profile));
        Assert.False(profile.SharesFieldsWith(QueryProfile.Of(typeof(Prepared), typeof(Plain))));
    }

    [Theory]
    [InlineData(typeof(ReadsTables), true)]
    [InlineData(typeof(SetsElement), false)]
    [InlineData(typeof(AddsInBranch), false)]
    [InlineData(typeof(PassesTableOn), false)]
    [InlineData(typeof(ChangesAlias), false)]
    public void Lookup_table_must_be_constant_unless_a_handler_may_change_it(Type machine, bool isConstant) =>
        Assert.Matches(isConstant ? "^$" : "the field", QueryProfile.Of(machine, typeof(Plain)).WhyInTurn ?? "");

    [Theory]
    [InlineData(typeof(ILogger<Options>), true)]
    [InlineData(typeof(Akka.Event.ILoggingAdapter), true)]
    [InlineData(typeof(System.Diagnostics.ActivitySource), true)]
    [InlineData(typeof(System.Diagnostics.Metrics.Counter<long>), true)]
    [InlineData(typeof(IOptions<Options>), true)]
    [InlineData(typeof(DbContextOptions<DbContext>), true)]
    [InlineData(typeof(ValueConverter<long, string>), true)]
    [InlineData(typeof(ValueComparer<long>), true)]
    [InlineData(typeof(Func<DbContext, long>), true)]
    [InlineData(typeof(Own.ILogger), false)]
    [InlineData(typeof(Own.ActivitySource), false)]
    public void Service_must_be_shareable_by_its_library_and_not_by_its_name(Type service, bool isShareable) =>
        Assert.Equal(isShareable, MachineFields.IsShareable(service));

    [Fact]
    public void Own_class_must_be_judged_by_its_fields_whatever_it_is_called() =>
        Assert.Matches("the field _source", QueryProfile.Of(typeof(Own), typeof(Plain)).WhyInTurn ?? "");

    internal sealed record Change : ICommand<long>;

    internal sealed record Plain : IQuery<long>;

    internal sealed record Logs : IQuery<long>;

    internal sealed record UsesRepository : IQuery<long>;

    internal sealed record UsesCounter : IQuery<long>;

    internal sealed record UsesCache : IQuery<long>;

    internal sealed record UsesAlias : IQuery<long>;

    internal sealed record UsesCommand : IQuery<long>;

    internal sealed record UsesStatic : IQuery<long>;

    internal sealed record InLambda : IQuery<long>;

    internal sealed record InIterator : IQuery<long>;

    internal sealed record InTask : IQuery<long>;

    internal sealed record InOverride : IQuery<long>;

    internal sealed record InDelegate : IQuery<long>;

    internal sealed record OnOtherThread : IQuery<long>;

    internal sealed class Options
    {
        public int Limit { get; set; }
    }

    internal sealed class Repository(DbConnection connection)
    {
        public long Count() => connection.ExecuteScalar<long>("SELECT 1");
    }

    internal abstract class Machine : SqliteStateMachine, IStateMachine<Change>, IApply<Change, long>,
        IAnswer<Plain, long>, IAnswer<Logs, long>, IAnswer<UsesRepository, long>, IAnswer<UsesCounter, long>,
        IAnswer<UsesCache, long>, IAnswer<UsesAlias, long>, IAnswer<UsesCommand, long>, IAnswer<UsesStatic, long>,
        IAnswer<InLambda, long>, IAnswer<InIterator, long>, IAnswer<InTask, long>, IAnswer<InOverride, long>,
        IAnswer<InDelegate, long>, IAnswer<OnOtherThread, long>
    {
        private static long _total;

        private readonly Dictionary<long, long> _cache = [];
        private readonly IEnumerable<long> _alias;
        private readonly ILogger _log;
        private readonly Options _options;
        private readonly Repository _repository;
        private readonly Func<long> _counter;
        private DbCommand? _command;
        private long _count;

        protected Machine(ILogger log, Options options) =>
            (_log, _options, _alias, _repository, _counter) = (log, options, _cache.Keys, new(Connection), () => _count);

        public override void OnVersionRaised(int previous, int current) => _command = Connection.CreateCommand();

        public long Apply(Change command) => _cache[_count++] = _total += _repository.Count() + Answer(new Logs());

        public long Answer(Plain query) => Connection.ExecuteScalar<long>("SELECT 1");

        public long Answer(Logs query) => _log.IsEnabled(LogLevel.Debug) ? _options.Limit : 0;

        public long Answer(UsesRepository query) => _repository.Count();

        public long Answer(UsesCounter query) => _count;

        public long Answer(UsesCache query) => _cache.Count;

        public long Answer(UsesAlias query) => _alias.Count();

        public long Answer(UsesCommand query) => (long)_command!.ExecuteScalar()!;

        public long Answer(UsesStatic query) => _total;

        public long Answer(InLambda query) => Enumerable.Range(0, 1).Sum(i => i + _count);

        public long Answer(InIterator query) => Iterate().Sum();

        public long Answer(InTask query) => CountAsync().Result;

        public long Answer(InOverride query) => Virtual();

        public long Answer(InDelegate query) => _counter();

        public long Answer(OnOtherThread query) => Task.Run(_repository.Count).Result;

        protected abstract long Virtual();

        private IEnumerable<long> Iterate()
        {
            yield return _count;
        }

        private async Task<long> CountAsync() => await Connection.ExecuteScalarAsync<long>("SELECT 1") + _count;
    }

    internal sealed class Derived(ILogger log, Options options) : Machine(log, options)
    {
        protected override long Virtual() => Answer(new UsesCounter());
    }

    internal abstract class Tables : IAnswer<Plain, long>
    {
        protected static readonly string[] Kinds = ["1"];
        protected readonly Dictionary<string, long> Rates = [];
        private static readonly CultureInfo Culture = new("");

        public long Answer(Plain query)
        {
            long sum = Kinds.Sum(kind => long.Parse(kind, Culture));
            foreach (string kind in Kinds)
            {
                sum += Rates[Kinds.Contains(kind) ? kind : string.Join(',', Kinds)];
            }

            return sum;
        }
    }

    internal sealed class ReadsTables : Tables, IApply<Change, long>
    {
        public long Apply(Change command) => Answer(new Plain());
    }

    internal sealed class SetsElement : Tables, IApply<Change, long>
    {
        public long Apply(Change command) => (Kinds[0] = "2").Length;
    }

    internal sealed class AddsInBranch : Tables, IApply<Change, long>
    {
        public long Apply(Change command)
        {
            Dictionary<string, long> rates = command is null ? [] : Rates;
            return rates.Count > 0 ? 0 : rates["1"] = 1;
        }
    }

    internal sealed class PassesTableOn : Tables, IApply<Change, long>
    {
        public long Apply(Change command) => Contains(Rates);

        private static long Contains(Dictionary<string, long> rates) => rates["1"]++;
    }

    internal sealed class ChangesAlias : Tables, IApply<Change, long>
    {
        private readonly Func<string, bool> _remove;

        public ChangesAlias() => _remove = Rates.Remove;

        public long Apply(Change command) => _remove("1") ? 1 : 0;
    }

    internal sealed class Own : IApply<Change, long>, IAnswer<Plain, long>
    {
        private readonly ActivitySource _source = new();

        internal interface ILogger;

        public long Apply(Change command) => ++_source.Count;

        public long Answer(Plain query) => _source.Count;

        internal sealed class ActivitySource
        {
            public long Count { get; set; }
        }
    }

    internal sealed class Prepared
        : SqliteStateMachine, IStateMachine<Change>, IApply<Change, long>, IAnswer<UsesCommand, long>, IAnswer<Plain, long>
    {
        private DbCommand Insert => field ??= Connection.CreateCommand();

        private DbCommand Select => field ??= Connection.CreateCommand();

        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE t (v)");

        public long Apply(Change command) => Insert.ExecuteNonQuery();

        public long Answer(UsesCommand query) => (long)Select.ExecuteScalar()!;

        public long Answer(Plain query) => 1;
    }
}
