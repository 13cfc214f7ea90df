using System.Collections;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Net;
using System.Runtime.Serialization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Newtonsoft.Json.Linq;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Values;

/// <summary>
/// A captured or copied state gives the bytes, digest and refusals that encoding it at once gives, whatever happens to it afterwards.
/// <see cref="Codecs.Copies"/> compares the two for all other samples.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class CapturedStateSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private const int Many = 3000;

    private MachineCodec Codec => field ??= codecs.For<object>();

    [Fact]
    public void Changes_after_the_capture_must_not_show()
    {
        Survives(new Account(), v => v.Balance++);
        Survives(new Box<Animal>(new Dog()), v => ((Dog)v.Value).Tricks++);
        Survives(new List<Animal> { new(), new Dog() }, v => ((Dog)v[1]).Tricks++);
        Survives(ImmutableList.Create(new Account()), v => v[0].Balance++);
        Survives(ImmutableDictionary.Create<int, Account>().Add(1, new()), v => v[1].Balance++);
        Survives(new Box<ImmutableArray<Account>[]>([[new()], default]), v => v.Value[0][0].Balance++);
        Survives(new Box<ICounter>(new Counter()), v => v.Value.Add());
        Survives(new Box<ICounter>(new Replaced(1)), v => v.Value.Add());
        Survives(new[] { new Counter() }, v => v[0].Add());
        Survives(new Account { Visits = new Counter() }, v => v.Visits = null);
        Survives(new[] { (1, new Account()) }, v => v[0].Item2.Balance++);
        Survives(new[,] { { 1, 2 }, { 3, 4 } }, v => v[1, 0]++);
        Survives(new Box<byte[]>([1]), v => v.Value[0]++);
        Survives(new Box<Memory<byte>>(new byte[3]), v => v.Value.Span[1]++);
        Survives(new Box<Memory<int>>(new int[3].AsMemory(1)), v => v.Value.Span[1]++);
        Survives(new Box<ArraySegment<int>>(new int[3]), v => v.Value.Array![1]++);
        Survives((new StringBuilder(), new BitArray(2)), v => v.Item2[v.Item1.Append('a').Length] = true);
        Survives(new IPEndPoint(IPAddress.Loopback, 1), v => v.Port++);
        Survives(new JsonObject { ["a"] = 1 }, v => v["a"] = 2);
        Survives(new JObject { ["a"] = new JArray(1, JValue.CreateNull()) }, v => ((JValue)v["a"]![0]!).Value = 2);
        Survives(new ArrayList { new Account() }, v => ((Account)v[0]!).Balance++);
        Survives(new Ledger { [1] = new() }, v => v[1].Balance = v.Version = v.Count);
        Survives(new Ledger { [1] = new() }, v => v.Clear());
        Survives(new SortedSet<int>([1, 2], new Direction()), v => ((Direction)v.Comparer).Uses++);
        Survives(new PriorityQueue<string, int>([("b", 2), ("a", 1)]), v => v.Dequeue());
        Survives(new ObservableCollection<int> { 1 }, v => v.Clear());
        Survives(new Cached { Value = 1 }, v => v.Value++);
        Survives((JsonElement.Parse("1"), TimeZoneInfo.Utc, new List<int>()), v => v.Item3.Add(1));

        Dictionary<int, Account> accounts = new() { [1] = new() };
        Survives(new Box<IEnumerable<long>>(accounts.Values.Select(a => a.Balance)), _ => accounts[1].Balance++);
        Survives(new Box<IEnumerable<Account>>(accounts.Values), _ => accounts.Clear());
    }

    [Fact]
    public void What_cannot_be_captured_must_be_encoded_at_once()
    {
        using JsonDocument document = JsonDocument.Parse("[1]");
        Survives(new Box<JsonElement>(document.RootElement), _ => document.Dispose(), isCaptured: false);
        Survives(new List<Packing> { new() }, v => v[0].Numbers.Add(1), isCaptured: false);
        Survives(new LinkedList<int>([1, 2]).Last!, v => v.List!.RemoveFirst(), isCaptured: false);
    }

    [Fact]
    public void Random_values_must_be_written_alike_in_runs()
    {
        foreach (int seed in TestSeed.Range(0, 40))
        {
            Delegate generate = new RandomValues(new Random(seed), withViews: seed % 3 == 1).Next(depth: seed % 4);
            List<object?> state = [.. Enumerable.Range(0, seed % 4 == 0 ? 2000 : 200).Select(_ => generate.DynamicInvoke())];
            Exception? failure = Record.Exception(() => Survives(state, v => Wreck(v, []), isCaptured: null));
            Assert.True(failure is null, $"seed {seed}, {generate.Method.ReturnType}: {failure}");
        }
    }

    [Fact]
    public async Task Random_graphs_must_be_written_as_they_were_while_they_change()
    {
        int seed = TestSeed.Fresh();
        Random random = new(seed);
        for (int round = 0; round < 6; round++)
        {
            Account[] all = [.. Enumerable.Range(0, Many).Select(i => new Account { Balance = i })];
            Bank bank = new(all.Index().ToDictionary(), [], new(all.Take(round % 2 * 20).Index().ToDictionary()));
            void Change()
            {
                // Links lead only to the first few accounts, so that cycles are frequent and the nesting is bounded.
                Account one = all[random.Next(2) == 0 ? random.Next(10) : random.Next(Many)];
                one.Balance++;
                one.History.Add(random.Next());
                one.Partner = round > 1 ? all[random.Next(10)] : null;
                bank.Journal.Add(new(random.Next()));
                bank.Open.Remove(random.Next(Many));
            }

            Enumerable.Range(0, 10 * round * round).ToList().ForEach(_ => Change());
            (byte[] bytes, ulong? digest) = (Codec.EncodeState(bank), Codec.Digest(() => bank with { }));
            object copy = codecs.Objects.Values.Copy(bank, Shape.Any);
            SavedState saved = Codec.SaveState(bank);
            Func<CancellationToken, ulong?> digesting = Codec.BeginDigest(() => bank with { }, out bool isLarge);
            Task<(byte[], ulong?)> written = Task.Run(() => (Codecs.Finish(saved), digesting(default)));
            for (int i = 0; i < 200_000 && !written.IsCompleted; i++)
            {
                Change();
            }

            (byte[] later, ulong? laterDigest) = await written;
            Assert.True(saved.IsLarge && isLarge && bytes.AsSpan().SequenceEqual(later) && digest == laterDigest, $"RAFT_SEED={seed}");
            Assert.True(bytes.AsSpan().SequenceEqual(Codec.EncodeState(copy)), $"RAFT_SEED={seed}");
        }
    }

    [Fact]
    public void Large_collections_must_leave_in_small_pieces()
    {
        int[] numbers = [.. Enumerable.Range(0, 3 * Many)];
        object[] states =
        [
            numbers.ToDictionary(i => i, i => new Account { Balance = i }), numbers.Select(i => new Cell<long>(i)).ToHashSet(),
            new Box<Stack<int>[]>([new(numbers), new(numbers)]), numbers.Chunk(10).ToImmutableList(),
            new SortedDictionary<int, string>(numbers.ToDictionary(i => i, i => $"{i}")),
        ];
        Assert.All(states, state =>
        {
            int longest = 0;
            Codec.SaveState(state).WriteTo(piece => longest = Math.Max(longest, piece.Length), default);
            Assert.InRange(longest, 1, 20_000);
            Survives(state, v => Wreck(v, []));
        });
        Survives(new int[200, 200], v => v[199, 199]++);
    }

    [Fact]
    public void Slices_of_a_shared_item_must_be_copied_once()
    {
        Blob blob = new(new byte[20_000], new int[5000], [.. Enumerable.Repeat(new Animal(), 2500)]);
        List<Blob> state = [.. Enumerable.Repeat(blob, Many)];
        Survives(state, _ => blob.Bytes.Span[0] = (byte)++blob.Numbers.Span[0]);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.NotNull(codecs.Objects.Values.Capture(state, Shape.Any));

        // A copy for each reference would take 60 MB for each member.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000_000);
    }

    [Fact]
    public void Large_state_that_does_not_read_back_must_be_refused_alike()
    {
        List<object> Around(object odd) => [.. Filler(), odd, .. Filler()];
        IEnumerable<object> Filler() => Enumerable.Range(0, Many).Select(i => new Box<int>(i));
        Dictionary<Key, int> keys = Enumerable.Range(0, Many).ToDictionary(i => new Key { Number = i });
        keys.Keys.Last().Number = 0;
        Cached source = new(), listener = new();
        source.Changed += listener.Count;
        Account holder = new();
        ImmutableList<Account> cycle = [holder];
        holder.Extra = cycle;
        object[] states = [keys, Around(keys), Around((source, listener)), Around(cycle), Around(new Random()), Around(new Vanishing())];
        Assert.All(states, state => Assert.Equal(
            Assert.Throws<RaftSerializationException>(() => Codec.EncodeState(state)).Message,
            Assert.Throws<RaftSerializationException>(() => Codecs.Finish(Codec.SaveState(state))).Message));
        Assert.All(states, state => Assert.Throws<RaftSerializationException>(() => codecs.Objects.Values.Copy(state, Shape.Any)));
    }

    [Fact]
    public void Failure_of_the_store_and_cancellation_must_not_count_against_the_state()
    {
        SavedState state = Codec.SaveState(new int[100_000]);
        Assert.Throws<IOException>(() => state.WriteTo(_ => throw new IOException(), default));
        Assert.Throws<OperationCanceledException>(() => state.WriteTo(_ => { }, new CancellationToken(canceled: true)));
    }

    private static void Wreck(object? value, HashSet<object> seen)
    {
        if (value is null or string or JToken || value.GetType().IsPrimitive || !seen.Add(value))
        {
            return;
        }

        IEnumerable<object?> parts = value is IEnumerable items ? items.Cast<object?>()
            : value.GetType().IsGenericType
                ? value.GetType().GetProperties().Where(p => p.Name is "Value" or "Key").Select(p => p.GetValue(value))
                : [];
        parts.ToList().ForEach(part => Wreck(part, seen));
        if (value is Array array)
        {
            Array.Clear(array);
        }
        else if (value.GetType().GetMethod("Clear", []) is { } clear)
        {
            clear.Invoke(value, null);
        }
    }

    private void Survives<T>(T state, Action<T> change, bool? isCaptured = true)
        where T : notnull
    {
        object boxed = state;
        Assert.True(isCaptured is null || isCaptured == codecs.Objects.Values.Capture(boxed, Shape.Any) is not null, $"{typeof(T)}");
        byte[] bytes = Codec.EncodeState(boxed);
        Func<object>[] saves = [() => boxed, () => new Box<object>(boxed)];
        ulong?[] digests = [.. saves.Select(Codec.Digest)];
        SavedState saved = Codec.SaveState(boxed);
        Func<CancellationToken, ulong?>[] digesting = [.. saves.Select(save => Codec.BeginDigest(save, out _))];
        object copy = codecs.Objects.Values.Copy(boxed, Shape.Any);

        change(state);

        Assert.Null(ValueFormat.Difference(bytes, copy, Shape.Any, EqualityMode.Exact, codecs.Actors));
        Assert.Equal(Encoding.UTF8.GetString(bytes), Encoding.UTF8.GetString(Codecs.Finish(saved)));
        Assert.Equal(digests, digesting.Select(digest => digest(default)));
    }

    private interface ICounter
    {
        void Add();
    }

    private struct Counter : ICounter
    {
        public int Count { get; private set; }

        public void Add() => Count++;
    }

    private struct Replaced(int count) : ICounter
    {
        public int Count { get; } = count;

        public void Add() => this = new(Count + 1);
    }

    private record Animal;

    private sealed record Dog : Animal
    {
        public int Tricks { get; set; }
    }

    private sealed record Bank(Dictionary<int, Account> Open, List<Cell<int>> Journal, SortedDictionary<int, Account> Watched);

    private sealed record Blob(Memory<byte> Bytes, Memory<int> Numbers, ImmutableArray<Animal> Animals);

    private sealed class Account
    {
        public long Balance { get; set; }

        public Counter? Visits { get; set; }

        public Account? Partner { get; set; }

        public object? Extra { get; set; }

        public List<int> History { get; } = [];
    }

    private sealed class Ledger : Dictionary<int, Account>
    {
        public int Version { get; set; }
    }

    private sealed class Direction : IComparer<int>
    {
        public int Uses { get; set; }

        public int Compare(int x, int y) => y.CompareTo(x);
    }

    private sealed record Key
    {
        public int Number { get; set; }
    }

    private sealed class Cached
    {
        public event Action? Changed;

        public int Value { get; set; }

        public void Count() => Changed?.Invoke();
    }

    private sealed class Vanishing
    {
        [field: NonSerialized]
        public int Cache { get; set; }

        public int Value { get; set; } = 1;

        [OnDeserialized]
        private void Unpack(StreamingContext context) => Value = Cache;
    }

    private sealed class Packing
    {
        [field: NonSerialized]
        public List<int> Numbers { get; } = [];

        public int[] Stored { get; private set; } = [];

        [OnSerializing]
        private void Pack(StreamingContext context) => Stored = [.. Numbers];

        [OnDeserialized]
        private void Unpack(StreamingContext context) => Numbers.AddRange(Stored);
    }
}
