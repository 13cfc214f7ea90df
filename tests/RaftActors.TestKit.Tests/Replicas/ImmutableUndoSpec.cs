using System.Collections.Immutable;
using System.Runtime.InteropServices;
using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A command that throws on an immutable state is undone without a replay. Whatever only looks immutable is replayed.</summary>
[Trait("Tier", "Quick")]
public sealed class ImmutableUndoSpec
{
    private interface IHolder
    {
        int Count { get; }

        IHolder Next();
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(typeof(Scalar), true)]
    [InlineData(typeof(Records), true)]
    [InlineData(typeof(NestedCollections), true)]
    [InlineData(typeof(MutableStruct), true)]
    [InlineData(typeof(WithLookupTable), true)]
    [InlineData(typeof(PlainList), false)]
    [InlineData(typeof(ListBehindInterface), false)]
    [InlineData(typeof(ListInImmutableCollection), false)]
    [InlineData(typeof(RecordWithSetter), false)]
    [InlineData(typeof(RecordWithArray), false)]
    [InlineData(typeof(Builder), false)]
    [InlineData(typeof(MutableSubtype), false)]
    [InlineData(typeof(Closure), false)]
    [InlineData(typeof(Untyped), false)]
    [InlineData(typeof(ChangedByReflection), false)]
    [InlineData(typeof(ListAsSeed), false)]
    [InlineData(typeof(ArrayInsideImmutableArray), false)]
    public void Failed_commands_must_leave_nothing_and_replay_only_a_mutable_state(Type type, bool isImmutable)
    {
        int objects = 0;
        using LocalCluster cluster = new(new LocalClusterOptions { TypedStateMachine = _ => Create(), Seed = 1 });
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal(1, cluster.Propose(leader, new Step()));
        cluster.Advance(TimeSpan.FromSeconds(1));
        int before = objects;

        for (int round = 0; round < 3; round++)
        {
            cluster.BeginPropose(leader, new Step());
            cluster.BeginPropose(leader, new Step(Bug: round + 1));
            Assert.Equal(3 + (2 * round), cluster.Propose(leader, new Step()));
        }

        cluster.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(isImmutable, objects == before);
        AssertSevenSteps();
        cluster.Running.ToList().ForEach(member => cluster.Crash(member));
        cluster.Members.ToList().ForEach(cluster.Restart);
        cluster.WaitForLeader();
        AssertSevenSteps();

        object Create()
        {
            objects++;
            return Activator.CreateInstance(type)!;
        }

        void AssertSevenSteps()
        {
            Assert.All(cluster.Members, member => Assert.Equal(7, cluster.Query(member, new Steps())));
            Assert.Equal(7, cluster.Events(leader).Count);
        }
    }

    [Fact]
    public void Counter_that_a_constructor_keeps_in_a_static_field_must_not_go_unnoticed()
    {
        using LocalCluster cluster = new(members: 1, () => new Numbered());
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose(leader, new Step());

        cluster.BeginPropose(leader, new Step(Bug: 1));
        cluster.Advance(TimeSpan.FromSeconds(2));

        Assert.Equal(StreamHealth.Failed, cluster.Status(leader).Health);
    }

    [Fact]
    public void Member_that_has_loaded_a_snapshot_must_return_to_that_state()
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new NestedCollections(),
            Seed = 1,
            Settings = "snapshot-every-entries = 5, snapshot-reserved-entries = 0, snapshot-reserved-for-peers = 0",
        });
        NodeId leader = cluster.WaitForLeader(), late = cluster.Members.First(member => member != leader);
        cluster.Propose(leader, new Step());
        cluster.Isolate(late);
        Enumerable.Range(0, 29).ToList().ForEach(_ => cluster.Propose(leader, new Step()));
        cluster.Advance(TimeSpan.FromSeconds(5));
        cluster.Heal();
        cluster.Advance(TimeSpan.FromSeconds(5));

        Assert.Throws<ProposalFailedException>(() => cluster.Propose(cluster.WaitForLeader(), new Step(Bug: 1)));

        Assert.All(cluster.Members, member => Assert.Equal(30, cluster.Query(member, new Steps())));
    }

    private sealed record Step(int Bug = 0) : ICommand<int>;

    private sealed record Stepped : IRaftEvent;

    private sealed record Steps : IQuery<int>;

    private sealed record Link(int Count, Link? Previous);

    private sealed record Settable
    {
        public int Count { get; set; }
    }

    private sealed record Cells(int[] Counts);

    private sealed record Zero : IHolder
    {
        public int Count => 0;

        public IHolder Next() => new Running().Next();
    }

    private sealed class Running : IHolder
    {
        public int Count { get; private set; }

        public IHolder Next()
        {
            Count++;
            return this;
        }
    }

    private abstract class Machine : IStateMachine<Step>, ITimedApply<Step, int>, IAnswer<Steps, int>
    {
        protected abstract int Count { get; }

        public int Apply(Step command, IApplyContext context)
        {
            Advance();
            context.Emit(new Stepped());
            return command.Bug == 0 ? Count : throw new InvalidOperationException("A bug.");
        }

        public int Answer(Steps query) => Count;

        protected abstract void Advance();
    }

    private sealed class Scalar : Machine
    {
        private int _count;

        protected override int Count => _count;

        protected override void Advance() => _count++;
    }

    private sealed class Records : Machine
    {
        private Link? _last;

        protected override int Count => _last?.Count ?? 0;

        protected override void Advance() => _last = new(Count + 1, _last);
    }

    private sealed class NestedCollections : Machine, ISnapshotOf<ImmutableDictionary<int, ImmutableArray<Link>>>
    {
        private ImmutableDictionary<int, ImmutableArray<Link>> _links = ImmutableDictionary<int, ImmutableArray<Link>>.Empty;

        protected override int Count => _links.Count;

        public ImmutableDictionary<int, ImmutableArray<Link>> Save() => _links;

        public void Load(ImmutableDictionary<int, ImmutableArray<Link>> state) => _links = state;

        protected override void Advance() => _links = _links.Add(Count, [new(Count, null)]);
    }

    private sealed class MutableStruct : Machine
    {
        private (int Count, string? Text) _state;

        protected override int Count => _state.Count;

        protected override void Advance() => _state.Count++;
    }

    private sealed class WithLookupTable : Machine
    {
        private static readonly Dictionary<string, int> Sizes = new() { ["step"] = 1 };

        private int _count;

        protected override int Count => _count;

        protected override void Advance() => _count += Sizes["step"];
    }

    private sealed class PlainList : Machine
    {
        private readonly List<int> _steps = [];

        protected override int Count => _steps.Count;

        protected override void Advance() => _steps.Add(1);
    }

    private sealed class ListBehindInterface : Machine
    {
        private readonly IReadOnlyList<int> _steps = new List<int>();

        protected override int Count => _steps.Count;

        protected override void Advance() => ((List<int>)_steps).Add(1);
    }

    private sealed class ListInImmutableCollection : Machine
    {
        private readonly ImmutableList<List<int>> _steps = [[]];

        protected override int Count => _steps[0].Count;

        protected override void Advance() => _steps[0].Add(1);
    }

    private sealed class RecordWithSetter : Machine
    {
        private readonly Settable _state = new();

        protected override int Count => _state.Count;

        protected override void Advance() => _state.Count++;
    }

    private sealed class RecordWithArray : Machine
    {
        private readonly Cells _state = new([0]);

        protected override int Count => _state.Counts[0];

        protected override void Advance() => _state.Counts[0]++;
    }

    private sealed class Builder : Machine
    {
        private readonly ImmutableList<int>.Builder _steps = ImmutableList.CreateBuilder<int>();

        protected override int Count => _steps.Count;

        protected override void Advance() => _steps.Add(1);
    }

    private sealed class MutableSubtype : Machine
    {
        private IHolder _state = new Zero();

        protected override int Count => _state.Count;

        protected override void Advance() => _state = _state.Next();
    }

    private sealed class Closure : Machine
    {
        private readonly Func<int, int> _add = NewCounter();

        protected override int Count => _add(0);

        protected override void Advance() => _add(1);

        private static Func<int, int> NewCounter()
        {
            int count = 0;
            return by => count += by;
        }
    }

    private sealed class ChangedByReflection : Machine
    {
        private readonly List<int> _steps = [];

        protected override int Count => _steps.Count;

        public void When() => _steps.Add(1);

        protected override void Advance() => GetType().GetMethod(nameof(When))!.Invoke(this, null);
    }

    private sealed class ListAsSeed : Machine
    {
        private readonly List<int> _steps = [];

        protected override int Count => _steps.Count;

        protected override void Advance() => _ = Enumerable.Range(0, 1).Aggregate(_steps, static (steps, step) =>
        {
            steps.Add(step);
            return steps;
        });
    }

    // These two have no base class, because a call of its virtual method counts as a call of every override.
    private sealed class ArrayInsideImmutableArray : IStateMachine<Step>, ITimedApply<Step, int>, IAnswer<Steps, int>
    {
        private readonly ImmutableArray<int> _counts = [0];

        public int Apply(Step command, IApplyContext context)
        {
            ImmutableCollectionsMarshal.AsArray(_counts)![0]++;
            context.Emit(new Stepped());
            return command.Bug == 0 ? _counts[0] : throw new InvalidOperationException("A bug.");
        }

        public int Answer(Steps query) => _counts[0];
    }

    private sealed class Numbered : IStateMachine<Step>, IApply<Step, int>
    {
        private Ticket? _last;

        public int Apply(Step command)
        {
            _last = new();
            return command.Bug == 0 ? _last.Number : throw new InvalidOperationException("A bug.");
        }

        private sealed class Ticket
        {
            private static int _issued;

            public int Number { get; } = ++_issued;
        }
    }

    private sealed class Untyped : Machine
    {
        private readonly object _state = new Settable();

        protected override int Count => ((Settable)_state).Count;

        protected override void Advance() => ((Settable)_state).Count++;
    }
}
