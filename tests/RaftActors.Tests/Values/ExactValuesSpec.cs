using System.Collections;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Drawing;
using System.Net;
using System.Numerics;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Actor;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Values;

/// <summary>Ordinary C# arrives unchanged as a command, query, result, answer and snapshot.</summary>
[Trait("Tier", "Quick")]
public sealed class ExactValuesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    [Trait("Tier", "Full")]
    public void Random_values_of_random_types_must_arrive_unchanged()
    {
        foreach (int seed in TestSeed.Range(0, 200))
        {
            Delegate generate = new RandomValues(new Random(seed)).Next(depth: seed % 4);
            for (int i = 0; i < 5; i++)
            {
                object value = generate.DynamicInvoke() ?? "none";
                Exception? failure = Record.Exception(() => Keeps(value, RandomValues.Show));
                Assert.True(failure is null, $"seed {seed}, {value.GetType()}: {failure}");
            }
        }
    }

    [Fact]
    public void Constructors_initializers_and_accessibility_must_not_matter()
    {
        Keeps(new AddSeats(["a", "b"]), v => string.Concat(v.Seats));
        Keeps(new AddSeats(["a"]), v => string.Concat(v.Seats));
        Keeps(new TwoConstructors(1, 2), v => v);
        Keeps(new Initialized { Active = false, Quantity = 0, Note = null }, v => (v.Active, v.Quantity, v.Note));
        Keeps(new Identified(), v => v.Id);
        Keeps(new Hidden<int>(4), v => v.Reveal());
        Keeps(new Hall { Seats = { ["a1"] = 2 } }, v => v.Seats["A1"]);
        Keeps((new object(), new Lock()), v => (v.Item1.GetType(), v.Item2.IsHeldByCurrentThread));
        Keeps<object>(new sbyte[] { -1 }, RandomValues.Show);
        Keeps(Tint.Green, v => v);
        Keeps<int?[]>([1, null], v => v);
        Keeps<Animal>(new Dog("rex", 3) { Legs = 5 }, v => (v, v.Legs, ((Dog)v).Legs));
        Keeps<Animal>(new Tagged<Guid[]>([Guid.NewGuid()]), v => ((Tagged<Guid[]>)v).Tag);
        Keeps(new Box<Größe>(new Größe(1)), v => v);
    }

    [Fact]
    public void Collections_must_keep_their_order_and_comparers()
    {
        Keeps(new SortedSet<int>([1, 3, 2], new Descending()), v => (string.Concat(v), v.Comparer.GetType()));
        Keeps(new HashSet<string>(["a"], StringComparer.InvariantCultureIgnoreCase), v => v.Contains("A"));
        Keeps(ImmutableHashSet.Create(StringComparer.OrdinalIgnoreCase, "a"), v => v.Contains("A"));
        Keeps(FrozenSet.Create(StringComparer.OrdinalIgnoreCase, "a"), v => v.Contains("A"));
        Keeps(ImmutableSortedSet.Create(new Descending(), 1, 2), v => v[0]);
        Keeps(new Box<ImmutableArray<int>>(default), v => v.Value.IsDefault);
        Keeps(new ArraySegment<int>([1, 2, 3], 1, 1), v => v.ToArray());
        Keeps(new ReadOnlyMemory<char>(['a']), v => v.ToArray());
        Keeps(new System.Collections.Concurrent.ConcurrentBag<int>([1, 2, 3]), v => v.ToArray());
        Keeps(new ObservableCollection<int>([1, 2]), v => v);
        Keeps(new ReadOnlySet<int>(new SortedSet<int>([2, 1])), v => v.ToArray());
        Keeps(new Cart("anna") { ["nails"] = 2 }, v => (v.Owner, v["NAILS"]));
        Keeps(new ByName { new Person("ben") }, v => ReferenceEquals(v["ben"], v[0]));

        PriorityQueue<int, int> queue = new(Enumerable.Range(0, 50).Select(i => (i, i % 3)), new Descending());
        queue.Dequeue();
        int[][] orders = [.. codecs.Copies(queue).Append(queue).Select(q => Enumerable.Range(0, 49).Select(_ => q.Dequeue()).ToArray())];
        Assert.All(orders, order => Assert.Equal(orders[^1], order));
    }

    [Fact]
    public void Lazy_sequences_must_arrive_as_lists()
    {
        Dictionary<string, int> map = new() { ["b"] = 1, ["a"] = 2 };
        Keeps<IReadOnlyCollection<string>>(map.Keys, v => string.Concat(v));
        Keeps<IEnumerable<string>>(map.Keys.Order(), v => string.Concat(v));
        Keeps(map.Where(p => p.Value > 1), v => v.Single());
        Keeps(Enumerable.Range(1, 3).Select(i => new Box<int>(i)), v => v.ToArray());
    }

    [Fact]
    public void Framework_values_must_arrive_unchanged()
    {
        object[] values =
        [
            new Uri("https://example.org/a%20b"), new Uri("/a", UriKind.Relative), new Version(1, 2), IPAddress.Loopback,
            new IPEndPoint(IPAddress.IPv6Loopback, 1), new Complex(1, 2), new Vector3(1, 2, 3), 1..^2, Color.Red, new Rune(0x1F600),
            HttpStatusCode.Gone, TimeZoneInfo.Utc, new BitArray([true, false]), 1.50m, (1, 2, 3, 4, 5, 6, 7, 8, 9), Akka.Done.Instance,
            Akka.Util.Option<int>.Create(1), new Address("akka.tcp", "a", "b", 1), new EntryId(new Term(1), new LogIndex(2)),
        ];
        Assert.All(values, value => Keeps(value, v => v));
        object[] texts =
        [
            new StringBuilder("a"), new Regex("a b"), JsonNode.Parse("""{"$ref":1.0}""")!, JsonValue.Create(1),
            System.Text.Json.JsonElement.Parse("[1, 2]"), JObject.Parse("""{"$type":"x"}"""),
        ];
        Assert.All(texts, value => Keeps(value, v => v.ToString()));
    }

    [Fact]
    public void Shared_instances_cycles_and_constants_must_keep_their_identity()
    {
        Person anna = new("anna"), ben = new("ben") { Friends = { anna } };
        anna.Friends.Add(ben);
        Keeps(anna, v => v.Friends.Single().Friends.TryGetValue(v, out Person? found) && ReferenceEquals(found, v));

        List<int> list = [1];
        Keeps((list, (IEnumerable<int>)list), v => ReferenceEquals(v.Item1, v.Item2));
        object[] self = new object[1];
        self[0] = self;
        Keeps(self, v => ReferenceEquals(v[0], v));
        Keeps(new[] { Phase.Open, Phase.Open }, v => v[0] == Phase.Open && v[1] == Phase.Open);
    }

    [Fact]
    public void Types_written_for_JsonNet_and_actor_references_must_work()
    {
        Keeps(new Box<IActorRef>(codecs.Actors.ActorOf(Akka.TestKit.TestActors.BlackHoleActor.Props)), v => v);
        Keeps(new Box<IActorRef>(ActorRefs.Nobody), v => v);
        Keeps(new StandIn { Time = TimeSpan.FromSeconds(3) }, v => v.Time);
        Annotated annotated = new("anna") { Kind = typeof(int), Secret = "s", Callback = () => 1 };
        annotated.Changed += () => { };
        Assert.All(codecs.Copies(annotated), v =>
            Assert.Equal(("anna", typeof(int), "s", 2, "ANNA"), (v.Name, v.Kind, v.Secret, v.Callback(), v.Upper)));
    }

    private void Keeps<T>(T value, Func<T, object?> observe)
        where T : notnull => Assert.All(codecs.Copies(value).Select(observe), seen => Assert.Equal(observe(value), seen));

    private record Animal(string Name)
    {
        public int Legs { get; init; } = 4;
    }

    private sealed record Dog(string Name, int Age) : Animal(Name)
    {
        public new int Legs { get; init; }
    }

    private sealed record Tagged<T>(T Tag) : Animal("tagged");

    private sealed record Größe(int Höhe);

    private sealed class Descending : IComparer<int>
    {
        public int Compare(int x, int y) => y.CompareTo(x);
    }

    private sealed class Cart(string owner) : Dictionary<string, int>(StringComparer.OrdinalIgnoreCase)
    {
        public string Owner => owner;
    }

    private sealed class ByName : KeyedCollection<string, Person>
    {
        protected override string GetKeyForItem(Person item) => item.Name;
    }

    private sealed class Phase(string name)
    {
        public static Phase Open { get; } = new("open");

        public string Name { get; } = name;
    }

    private sealed class StandIn
    {
        [JsonIgnore]
        public TimeSpan Time { get; set; }

        public long Ticks { get => Time.Ticks; set => Time = new TimeSpan(value); }
    }

    [method: JsonConstructor]
    private sealed class Annotated(string name)
    {
        public event Action? Changed;

        [JsonProperty("n")]
        public string Name { get; } = name;

        [JsonConverter(typeof(TypeCodeConverter))]
        public Type? Kind { get; init; }

        [System.Text.Json.Serialization.JsonIgnore]
        public string? Secret { get; init; }

        [JsonIgnore]
        public Func<int> Callback { get; init; } = () => 2;

        [field: NonSerialized]
        public string? Upper { get; private set; }

        [OnDeserialized]
        public void Rebuild(StreamingContext context) => Upper = Changed is null ? Name.ToUpperInvariant() : null;
    }

    private sealed class TypeCodeConverter : JsonConverter<Type>
    {
        public override void WriteJson(JsonWriter writer, Type? value, JsonSerializer serializer) => writer.WriteValue(value!.FullName);

        public override Type? ReadJson(JsonReader reader, Type type, Type? existing, bool hasExisting, JsonSerializer serializer) =>
            Type.GetType((string)reader.Value!);
    }
}
