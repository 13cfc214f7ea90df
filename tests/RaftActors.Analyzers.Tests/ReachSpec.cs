using Microsoft.CodeAnalysis;
using RaftActors.Tests.Shared;

namespace RaftActors.Analyzers.Tests;

/// <summary>Where the analyzer starts, how far it follows, and what it says.</summary>
[Trait("Tier", "Quick")]
public sealed class ReachSpec
{
    [Fact]
    public Task Every_kind_of_state_machine_must_be_checked_but_not_its_queries_and_callbacks() => Sample.CheckAsync("""
        record Add : ICommand<object> { public Guid Id { get; } = Guid.NewGuid(); }
        record Total : IQuery<object>;
        class Bytes : IStateMachine
        {
            public void Apply(CommittedEntries entries) => _ = DateTime.Now; // RAFT001
            public void OnVersionRaised(int previous, int current) => _ = DateTime.Now; // RAFT001
            public ulong StateHash() => (ulong)"".GetHashCode(); // RAFT004
            public void OnLeaderStart(Term term) => Task.Run(() => DateTime.Now);
            public Task SaveSnapshotAsync(Stream to, CancellationToken c) => File.OpenRead($"{Guid.NewGuid()}").CopyToAsync(to);
            public async Task LoadSnapshotAsync(Stream from, CancellationToken c) => await Task.Run(() => double.Parse("")); // RAFT005
        }
        class Plain : IStateMachine<Add, object>, ISnapshotOf<object>
        {
            HashSet<int> _ids = [];
            public object Apply(Add command) => command.Id;
            object IStateMachine<Add, object>.Apply(Add command, EntryId id, int version) => DateTime.Now; // RAFT001
            public object Query(object query) => DateTime.Now;
            public object Save() => (_ids.ToList(), DateTime.Now); // RAFT001
            public void Load(object state) => _ = Guid.NewGuid(); // RAFT002
        }
        class Timed : ITimedStateMachine<Add, object> { public object Apply(Add add, IApplyContext c) => DateTime.Now; } // RAFT001
        abstract class Schema : SqliteStateMachine { public override void OnVersionRaised(int a, int b) => _ = DateTime.Now; } // RAFT001
        class Table : Schema, IStateMachine<Add>, IApply<Add, object>, IAnswer<Total, object>
        {
            int _n;
            public object Apply(Add add) { _n += Connection.CreateCommand().ExecuteNonQuery(); throw new CommandRejectedException(""); }
            public object Answer(Total query) => DateTime.Now;
        }
        namespace RaftActors { interface IApply<A, B, C> { void Apply(A command); } }
        class OtherArity : IApply<Add, int, int> { public void Apply(Add command) => _ = DateTime.Now; } // RAFT001
        namespace Other { interface IApply<T> { void Apply(T command); } }
        class NoMachine : Other.IApply<Add> { public void Apply(Add command) => _ = DateTime.Now; }
        """);

    [Fact]
    public Task Calls_must_be_followed_through_the_application_s_own_code() => Sample.CheckAsync("""
        interface IClock { object Now(); }
        class Clock : IClock { public object Now() => DateTime.Now; } // RAFT001
        interface IHandler<T> { object Handle(T command); }
        class Used : IHandler<int> { public object Handle(int command) => DateTime.Now; } // RAFT001
        class Unused : IHandler<string>, IDisposable
        {
            public object Handle(string command) => DateTime.Now;
            public void Dispose() => File.Delete("a");
        }
        class Entity { public DateTime Created { get; set; } = DateTime.Now; } // RAFT001
        class Job : Entity
        {
            public Guid Id { get; set; } = Guid.NewGuid();
            public object Age { get => DateTime.Now; set { } } // RAFT001
            public object Name { get => DateTime.Now; set => field = Guid.NewGuid(); } // RAFT002
            public object this[int i] => DateTime.Now; // RAFT001
            public static object operator +(Job a, Job b) => DateTime.Now; // RAFT001
            public override string ToString() => Environment.MachineName; // RAFT006
        }
        record Stamp(DateTime At) { public Stamp() : this(DateTime.Now) { } } // RAFT001
        record Later() : Stamp(DateTime.Now); // RAFT001
        static class Helpers
        {
            public static readonly DateTime Started = DateTime.Now; // RAFT001
            public static readonly DateTime Unread = DateTime.Now;
            public static object Generic<T>(this T value) => DateTime.Now; // RAFT001
            extension(Job job) { public bool IsOld => job.Created < DateTime.Now; } // RAFT001
        }
        abstract class Base : IStateMachine<int, object>
        {
            public object Apply(int command) => Handle();
            protected abstract object Handle();
        }
        partial class Shop : Base
        {
            IClock _clock; IHandler<int> _handler; IDisposable _disposable; Dictionary<int, Func<object>> _table = [];
            Guid _id = Guid.NewGuid(); // RAFT002
            Guid _unread = Guid.NewGuid();
            public Shop() { _table[1] = FromTable; }
            protected override object Handle()
            {
                _disposable.Dispose();
                var job = new Job { Id = Guid.Empty, Name = "" };
                Func<object> lambda = () => DateTime.Now; // RAFT001
                return (_clock.Now(), _handler.Handle(1), job.Age, job[0], job + job, $"{job}", new Stamp(), new Later(), Helpers.Started,
                    job.Generic(), job.IsOld, lambda(), Local(), _table[1](), _id, Part(), Even(4));
                object Local() => DateTime.Now; // RAFT001
                object Uncalled() => DateTime.Now;
            }
            object FromTable() => DateTime.Now; // RAFT001
            private partial object Part();
            private partial object Part() => DateTime.Now; // RAFT001
            object Even(int n) => n == 0 ? Even(n) : Odd(n - 1);
            object Odd(int n) => n == 0 ? DateTime.Now : Even(n - 1); // RAFT001
        }
        """);

    [Fact]
    public async Task Warning_must_stand_in_the_helper_and_name_the_path_and_the_remedy()
    {
        Diagnostic warning = Assert.Single(await Sample.WarningsAsync(
            "record Ack; class Queue : IStateMachine<Ack, bool> { public bool Apply(Ack ack) => Held(); bool Held() => Jobs.IsDue(); }",
            "static class Jobs { public static bool IsDue() => DateTime.UtcNow < DateTime.MaxValue; }"));

        Assert.Equal("1.cs", warning.Location.SourceTree!.FilePath);
        Assert.Equal(DiagnosticSeverity.Warning, warning.Severity);
        Assert.StartsWith("DateTime.UtcNow reads", warning.GetMessage());
        Assert.Contains("use IApplyContext.Now", warning.GetMessage());
        Assert.EndsWith("Call path: Queue.Apply(Ack) -> Queue.Held -> Jobs.IsDue.", warning.GetMessage());
    }

    [Fact]
    public Task Warning_must_be_suppressed_in_the_usual_ways() => Sample.CheckAsync("""
        class Shop : IStateMachine<int, object>
        {
        #pragma warning disable RAFT001
            public object Apply(int command) => (DateTime.Now, Id());
        #pragma warning restore RAFT001
            [System.Diagnostics.CodeAnalysis.SuppressMessage("Determinism", "RAFT002")]
            object Id() => (Guid.NewGuid(), DateTime.Now); // RAFT001
        }
        """);

    [Fact]
    public async Task Code_that_is_still_being_typed_must_be_checked_too()
    {
        Diagnostic[] found = await Sample.AnalyzeAsync("""
            class Shop : Unknown, IStateMachine<int, object>, IApply<Missing, int>, ISnapshotOf<int>
            {
                HashSet<int> _ids = new(; static Missing s_missing; Missing _field = new Missing();
                public object Apply(int command)
                {
                    foreach (var id in _ids) { s_missing.Add(id); _field += ; Helper(id, 2, 3); (_ids, x) = ; }
                    try { _ids.Add(; throw new CommandRejectedException(); } catch (Missing) { goto nowhere; }
                    return _ids.Select(id => ).First(DateTime.Now) + $"{_field.}" + new Shop(1) { Nothing = 2 };
                }
                void Helper(int id) => ;
            """);

        Assert.Equal("RAFT001", Assert.Single(found, d => d.Id is "RAFT000" or "RAFT001" or "AD0001").Id);
    }

    // With 2^1000 paths, each deeper than a recursive walk could go.
    [Fact]
    public async Task Long_and_branching_chains_of_calls_must_be_walked_once()
    {
        const int Length = 1000;
        IEnumerable<string> chain = Enumerable.Range(0, Length).Select(i => $"object M{i}(object o) => M{i + 1}(o) ?? M{i + 1}(M0(o));\n");
        Diagnostic[] warnings = await Sample.WarningsAsync($$"""
            class Shop : IStateMachine<int, object>
            {
                HashSet<int> _ids = [];
                public object Apply(int command) { _ids.Add(1); return M0(_ids); }
                {{string.Concat(chain)}}
                object M{{Length}}(object o) => o is null ? DateTime.Now : throw new CommandRejectedException("");
            }
            """);

        Assert.Equal(["RAFT001", "RAFT011"], warnings.Select(warning => warning.Id).Order());
        Assert.Contains("Shop.Apply(int) -> ... -> ", warnings.Single(warning => warning.Id == "RAFT001").GetMessage());
    }

    [Fact]
    public void Every_rule_must_have_its_section_and_stay_a_warning_in_a_strict_build()
    {
        string[] manual = File.ReadAllLines(Path.Combine(Repository.Root, "docs", "DETERMINISM.md"));
        string targets = File.ReadAllText(Path.Combine(Repository.Root, "src", "RaftActors.Analyzers", "build", "RaftActors.targets"));

        Assert.All(new DeterminismAnalyzer().SupportedDiagnostics, rule =>
        {
            Assert.Equal($"docs/DETERMINISM.md#{rule.Id.ToLowerInvariant()}", rule.HelpLinkUri);
            Assert.Contains($"### {rule.Id}", manual);
            Assert.Contains(rule.Id, targets);
        });
    }
}
