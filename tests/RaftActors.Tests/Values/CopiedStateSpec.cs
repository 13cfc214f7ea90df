using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>
/// Ordinary states are copied without encoding them. <see cref="CapturedStateSpec"/> and <see cref="Codecs.Copies"/> compare copies with
/// snapshots for all other samples.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class CopiedStateSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Mutable_item_must_be_copied_once_wherever_it_is()
    {
        Node node = new();
        Dictionary<string, Node> map = new(StringComparer.OrdinalIgnoreCase) { ["a"] = node };
        object[] state =
        [
            node, map, map.Values, new SortedDictionary<string, Node>(map), new SortedList<string, Node>(map), map.ToImmutableDictionary(),
            map.ToFrozenDictionary(), new List<Node> { node }, new Queue<Node>([node]), new HashSet<Node> { node }, new[] { (1, node) },
            ImmutableArray.Create(node), new Dictionary<Node, int> { [node] = 1 }, new Box<IReadOnlyList<Node>>([node]),
            new Box<Cell<Node>?>(new(node)), Chain(node, 10), new Box<Lock>(new()), new byte[1],
            new List<Link> { new(1), new Branch(node) },
        ];
        node.Next = state;

        object[] copy = Copy(state);

        Assert.All(state.Zip(copy), pair => Assert.NotSame(pair.First, pair.Second));
        Assert.Same(copy, ((Dictionary<string, Node>)copy[1])["A"].Next);
    }

    [Fact]
    public void What_cannot_change_must_be_shared()
    {
        object[] state = [new Link(new Link(1)), ImmutableList.Create(new Link(1)), ImmutableHashSet.Create("a"), Level.Gold];
        Assert.All(state.Zip(Copy(state)), pair => Assert.Same(pair.First, pair.Second));
    }

    [Fact]
    public void Locks_and_cached_views_must_not_be_shared()
    {
        Dictionary<int, int> map = new() { [1] = 1 };
        (object Gate, ReadOnlyDictionary<int, int> View) state = (new(), new(map));
        Assert.Single(state.View.Keys);

        (object gate, ReadOnlyDictionary<int, int> view) = Copy(state);
        map.Clear();

        Assert.NotSame(state.Gate, gate);
        Assert.Single(view.Keys);
    }

    [Fact]
    public void Keys_in_a_cycle_must_be_found()
    {
        Person ann = new("Ann");
        ann.Friends.Add(new("Bob") { Friends = { ann } });
        Person copy = Copy(ann);
        Assert.True(copy.Friends.Single().Friends.TryGetValue(ann, out Person? found));
        Assert.Same(copy, found);
    }

    [Fact]
    public void Hash_tables_must_lose_their_free_slots_as_in_a_snapshot()
    {
        HashSet<int> set = [1, 2, 3];
        Dictionary<int, int> map = set.ToDictionary(i => i);
        Assert.True(set.Remove(1) && map.Remove(1));

        (set, map) = Copy((set, map));

        Assert.True(set.Add(4) && map.TryAdd(4, 4));
        Assert.Equal([2, 3, 4, 2, 3, 4], set.Concat(map.Keys));
    }

    [Fact]
    public void What_a_snapshot_would_lose_must_be_refused()
    {
        object[] parts =
        [
            new Box<Func<int>>(() => 1), new List<Action> { () => { } }, new { A = 1 }, Comparer<int>.Create((a, b) => b - a),
            new SortedSet<int>(Comparer<int>.Create((a, b) => b - a)), new Xunit.Sdk.ExecutionTimer(), Chain(new Node(), 100_000),
            ImmutableDictionary.Create<int, string>(null, StringComparer.OrdinalIgnoreCase),
        ];
        Assert.All(parts, part => Assert.Throws<RaftSerializationException>(() => codecs.Objects.Values.Copy(new Link(part), Shape.Any)));
    }

    private static object Chain(object end, int length) => Enumerable.Range(0, length).Aggregate(end, (next, _) => new Link(next));

    private T Copy<T>(T state)
    {
        // Decoding would make a new string.
        (string Marker, T State) marked = ("not encoded", state), copy = ((string, T))codecs.Objects.Values.Copy(marked, Shape.Any);
        Assert.Same(marked.Marker, copy.Marker);
        Assert.True(ValueFormat.AreEqual(marked, copy, codecs.Actors));
        return copy.State;
    }

    private record Link(object Next);

    private sealed record Branch(Node Side) : Link(0);

    private sealed class Node
    {
        public object? Next { get; set; }
    }
}
