using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using Newtonsoft.Json.Linq;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Values;

/// <summary>Healthy members have the same digest; members that differ do not.</summary>
[Trait("Tier", "Quick")]
public sealed class ValueDigestSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Order_of_hash_tables_and_of_their_copies_must_not_count()
    {
        Dictionary<string, int> one = new() { ["a"] = 1, ["b"] = 2 }, other = new(StringComparer.Ordinal) { ["b"] = 2, ["a"] = 1 };
        Assert.Equal(Of(one), Of(other));
        Assert.Equal(Saved(() => one.ToList()), Saved(() => other.ToList()));
        Assert.Equal(Saved(() => new AddSeats([.. one.Keys])), Saved(() => new AddSeats([.. other.Keys])));
        Assert.Equal(Of<IEnumerable<string>>(one.Keys), Of<IEnumerable<string>>(other.Keys));
        Assert.NotEqual(Of(one), Of(new Dictionary<string, int> { ["a"] = 2, ["b"] = 1 }));
        Assert.NotEqual(Of(one.ToList()), Of(other.ToList()));
    }

    [Fact]
    public void Order_in_which_a_graph_is_reached_must_not_count()
    {
        static HashSet<Person> Ring(string names)
        {
            Person[] people = [.. names.Select(n => new Person($"{n}"))];
            Assert.All(people, (person, i) => person.Friends.Add(people[(i + 1) % people.Length]));
            return [.. people];
        }

        Assert.Equal(Of(Ring("abc")), Of(Ring("bca")));
        Assert.NotEqual(Of(Ring("abc")), Of(Ring("acb")));
        Hall shared = new();
        Assert.Equal(Of((shared, (object)shared)), Of((new Hall(), (object)new Hall())));
    }

    [Fact]
    public void Restored_state_must_have_the_digest_of_the_original()
    {
        MethodInfo check = GetType().GetMethod(nameof(Check), BindingFlags.Instance | BindingFlags.NonPublic)!;
        foreach (int seed in TestSeed.Range(0, 200))
        {
            Delegate generate = new RandomValues(new Random(seed), withViews: true).Next(seed % 4);
            Exception? failure = Record.Exception(() => check.MakeGenericMethod(generate.Method.ReturnType).Invoke(this, [generate]));
            Assert.True(failure is null, $"seed {seed}, {generate.Method.ReturnType}: {failure}");
        }

        AddSeats seats = new(["a", "b"]);
        Assert.Equal(Of(seats), Of(Restored(seats)));
    }

    [Fact]
    public void Kept_keys_must_have_the_digest_of_the_list_that_they_become()
    {
        Dictionary<string, int> lines = new() { ["b"] = 1, ["a"] = 2 };
        Box<IReadOnlyCollection<string>> kept = new(lines.Keys);
        Assert.Equal(Of(kept), Of(Restored(kept)));
        Assert.NotEqual(Of(kept), Of(new Box<IReadOnlyCollection<string>>(["a", "b"])));
    }

    [Fact]
    public void Order_must_count_in_every_kind_of_list_that_the_state_keeps()
    {
        Func<int[], object>[] kinds =
        [
            a => a, a => a.ToList(), a => a.ToImmutableArray(), a => a.ToImmutableList(), a => a.AsMemory(), a => new ArraySegment<int>(a),
            a => new Queue<int>(a), a => new Stack<int>(a), a => new LinkedList<int>(a), a => a.AsReadOnly(), a => new ArrayList(a),
            a => new JArray(a), a => new Numbers(a), a => a.GroupBy(_ => 0), a => a.GroupBy(_ => 0).Single(), a => a.Select(i => i),
            a => a.ToDictionary(i => i).Values, a => new[] { a }.Select(inner => inner.ToList()), a => (a.ToImmutableArray(), 1),
        ];
        Assert.All(kinds, kind => Assert.NotEqual(Of(new Box<object>(kind([1, 2]))), Of(new Box<object>(kind([2, 1])))));
    }

    [Fact]
    public void Static_instance_whose_part_is_kept_too_must_not_change_the_digest()
    {
        Box<(Level, IReadOnlyList<int>)> state = new((Level.Gold, Level.Gold.Steps));
        Assert.Equal(Of(state), Of(Restored(state)));
    }

    [Fact]
    public void Copy_of_a_hash_table_that_Save_puts_into_a_kept_object_must_not_count()
    {
        Slot<int[]> slot = new();
        ulong With(HashSet<int> set) => Saved(() => slot.Set([.. set]));
        Assert.Equal(With([1, 2]), With([2, 1]));
    }

    [Fact]
    public void Emptied_immutable_collections_must_not_spoil_a_snapshot()
    {
        ImmutableHashSet<int>[] sets = [ImmutableHashSet.Create(1).Remove(1), ImmutableHashSet.Create(2).Remove(2)];
        Assert.Equal(Of(sets), Of(Restored(sets)));
    }

    [Fact]
    public void Member_that_restarts_from_a_snapshot_with_kept_keys_must_match_the_others()
    {
        using LocalCluster cluster = new(new LocalClusterOptions { Seed = 1, Members = 3, TypedStateMachine = _ => new Orders() });
        cluster.Propose<int>(cluster.WaitForLeader(), new Place(1, new() { ["nails"] = 2, ["glue"] = 1 }));
        foreach (NodeId member in cluster.Members)
        {
            cluster.AssertAllAppliedEqual();
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member));
            cluster.Crash(member);
            cluster.Restart(member);
            cluster.Advance(TimeSpan.FromSeconds(6));
            cluster.Propose<int>(cluster.WaitForLeader(), new Place(2, new() { [$"{member}"] = 1, ["tape"] = 1 }));
            cluster.Advance(TimeSpan.FromSeconds(25));
            Assert.All(cluster.Members.Select(cluster.Status), status =>
                Assert.Equal((StreamHealth.Healthy, status.LastEntry.Index), (status.Health, status.VerifiedIndex)));
        }
    }

    // Save either returns what the state keeps, or wraps a field in a new object.
    private void Check<T>(Func<T> generate)
    {
        T value = generate(), other = generate();
        Box<T> kept = new(value);
        Box<object?> untyped = new(value);
        T restored = Restored(kept).Value;
        Assert.Equal(Of(kept), Of(new Box<T>(restored)));
        Assert.Equal(Of(untyped), Of(Restored(untyped)));
        Assert.Equal(Saved(() => new Box<T>(value)), Saved(() => new Box<T>(restored)));
        Assert.Equal(Saved(() => new Box<object?>(value)), Saved(() => new Box<object?>(restored)));

        // The order of a hash table does not count, so the values must differ in more than the order of their characters.
        if (!RandomValues.Show(value).Order().SequenceEqual(RandomValues.Show(other).Order()))
        {
            Assert.NotEqual(Of(kept), Of(new Box<T>(other)));
            Assert.NotEqual(Of(new Box<List<T>>([value, other])), Of(new Box<List<T>>([other, value])));
        }
    }

    private T Restored<T>(T state)
        where T : notnull => (T)codecs.For<T>().DecodeState(codecs.For<T>().EncodeState(state));

    private ulong Of<T>(T state)
        where T : notnull => Saved(() => state);

    private ulong Saved<T>(Func<T> save)
        where T : notnull
    {
        ulong digest = codecs.For<T>().Digest(() => save())!.Value;
        Assert.Equal(digest, codecs.For<T>().BeginDigest(() => save(), out _)(default));
        return digest;
    }

    private sealed class Numbers(int[] items) : List<int>(items);

    private sealed class Slot<T>
    {
        public T? Value { get; private set; }

        public Slot<T> Set(T value)
        {
            Value = value;
            return this;
        }
    }

    private sealed record Place(int Id, Dictionary<string, int> Lines);

    private sealed class Orders : IStateMachine<Place, int>, ISnapshotOf<Dictionary<int, IReadOnlyCollection<string>>>
    {
        private Dictionary<int, IReadOnlyCollection<string>> _items = [];

        public int Apply(Place command) => (_items[command.Id] = command.Lines.Keys).Count;

        public Dictionary<int, IReadOnlyCollection<string>> Save() => _items;

        public void Load(Dictionary<int, IReadOnlyCollection<string>> state) => _items = state;
    }
}
