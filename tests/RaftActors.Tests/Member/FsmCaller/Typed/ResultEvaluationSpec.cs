using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Runtime.Serialization;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Tests.Values;

namespace RaftActors.Tests.Members.FsmCaller.Typed;

/// <summary>A member without the caller encodes exactly those results whose encoding can run the application's code.</summary>
[Trait("Tier", "Quick")]
public sealed class ResultEvaluationSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Ordinary_results_must_not_be_encoded()
    {
        Node cycle = new();
        cycle.Next = [cycle, cycle, cycle];
        Dictionary<string, Line> lines = new() { ["a"] = new("a", 1), ["b"] = new FreeLine("b") };
        object?[] results =
        [
            null, 5, "text", Guid.Empty, DayOfWeek.Monday, new byte[3], (1, "a"), new Line("a", 1), lines, lines.Keys, lines.Values, cycle,
            new Holder(new List<Line>(lines.Values).AsReadOnly()), new Holder((IReadOnlyList<int>)[1, 2]), new Holder(new Uri("urn:a")),
            ImmutableArray.Create<object>(1, "a"), lines.ToFrozenDictionary(), new { Name = "a" }, new Computed(new()),
        ];

        Assert.All(results, result => Assert.Empty(codecs.For<object>().Complete(result, isWanted: false)));
    }

    [Fact]
    public void Ordinary_results_must_cost_no_allocation()
    {
        MachineCodec numbers = codecs.For<long>(), any = codecs.For<object>();
        Holder result = new(new List<string> { "a" });
        long allocated = 0;
        for (int round = 0; round < 5; round++)
        {
            allocated = -GC.GetAllocatedBytesForCurrentThread();
            numbers.Complete(5L, isWanted: false);
            any.Complete(result, isWanted: false);
            allocated += GC.GetAllocatedBytesForCurrentThread();
        }

        Assert.Equal(0, allocated);
    }

    [Fact]
    public void Result_with_back_references_must_be_looked_at_in_linear_time()
    {
        // Each visit of a tuple boxes it, so the allocations count the visits.
        long Allocated(int count)
        {
            List<(int, object)> children = [];
            children.AddRange(Enumerable.Range(0, count).Select(id => (id, (object)children)));
            MachineCodec codec = codecs.For<object>();
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Empty(codec.Complete(children, isWanted: false));
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        long few = Allocated(50);
        Assert.InRange(Allocated(200), 0, 12 * few);
    }

    [Fact]
    public void Code_in_a_result_must_run_as_often_without_a_caller_as_with_one()
    {
        Func<List<int>, object>[] results =
        [
            Lazy, runs => new Holder(Lazy(runs)), runs => new[] { (1, Lazy(runs)) }, runs => new Node { Next = [new Node(), Lazy(runs)] },
            runs => Enumerable.Range(0, 100).Aggregate((object)Lazy(runs), (inner, _) => new Holder(inner)),
            runs => new Computed(runs), runs => new Holder(new Prepared(runs)), runs => new Holder(new Lazy<int>(() => Lazy(runs).Sum())),
            runs => new Conditional(runs),
        ];
        Assert.All(results, result => Assert.Equal(Runs(result, isWanted: true), Runs(result, isWanted: false)));
        Assert.NotEmpty(codecs.For<object>().Complete(new Prepared([]), isWanted: false));

        int Runs(Func<List<int>, object> result, bool isWanted)
        {
            List<int> runs = [];
            codecs.For<object>().Complete(result(runs), isWanted);
            return runs.Count;
        }
    }

    [Fact]
    public void Lazy_result_must_run_once()
    {
        List<int> runs = [];

        Assert.Equal([1], codecs.Objects.DecodeReply<IEnumerable<int>>(codecs.For<object>().EncodeResult(Lazy(runs))));
        Assert.Single(runs);
    }

    private static IEnumerable<int> Lazy(List<int> runs)
    {
        runs.Add(0);
        yield return runs.Count;
    }

    private record Line(string Item, int Count);

    private sealed record FreeLine(string Item) : Line(Item, 1);

    private sealed record Holder(object Value);

    private sealed class Node
    {
        public List<object> Next { get; set; } = [];
    }

    private sealed class Computed(List<int> runs)
    {
        public int Value => Lazy(runs).Sum();
    }

    private sealed class Conditional(List<int> runs)
    {
        public int Value { get; set; } = 1;

        public bool ShouldSerializeValue() => Lazy(runs).Any();
    }

    private sealed class Prepared(List<int> runs)
    {
        [OnSerializing]
        private void Prepare(StreamingContext context) => runs.Add(0);
    }
}
