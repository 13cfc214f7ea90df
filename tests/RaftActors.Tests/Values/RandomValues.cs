using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Numerics;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Linq;

namespace RaftActors.Tests.Values;

/// <summary>Random types and values of them, and a rendering that uses only their public API, not the codec.</summary>
/// <param name="random">The source of all choices.</param>
/// <param name="withViews">Also shapes that arrive as another type, such as <c>Keys</c> and LINQ queries, and rarer collections.</param>
internal sealed class RandomValues(Random random, bool withViews = false)
{
    private static readonly string[] Texts =
    [
        "", "$type", "$ref", "$id", "$value", "#set", "default", "null", "caf\u00e9", "cafe\u0301", "2020-01-01T00:00:00Z", "\"\\\0\n",
        "雪😀", "{\"$", "*/", "A", "a",
    ];

    private static readonly double[] Doubles = [double.NaN, double.NegativeInfinity, -0.0, double.Epsilon, double.MaxValue, 0.1];

    public static string Show(object? value) => value is null ? "null" : value.GetType().Name + "(" + value switch
    {
        string text => string.Join(' ', text.Select(c => (int)c)),
        DateTime time => $"{time.Ticks} {time.Kind}",
        DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", null),
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        _ when value.GetType().Name is "LinkedListNode`1" => Show(value.GetType().GetProperty("List")!.GetValue(value)),
        JToken token => token.ToString(),
        ITuple tuple => Show(tuple[0]) + Show(tuple[1]),
        IEnumerable items when value.GetType().Name.StartsWith("ConcurrentDictionary") =>
            string.Concat(items.Cast<object>().Select(Show).Order(StringComparer.Ordinal)),
        IEnumerable items => string.Concat(items.Cast<object>().Select(Show)),
        _ when value.GetType().GetMethod("Reveal") is { } reveal => Show(reveal.Invoke(value, null)),
        _ when value.GetType().IsGenericType => string.Concat(value.GetType().GetProperties().Select(p => Show(p.GetValue(value)))),
        _ => value.ToString(),
    } + ")";

    /// <summary>A generator of values of one type.</summary>
    public Delegate Next(int depth) => Enumerable.Range(0, depth).Aggregate(Scalar(), (inner, _) =>
        (Delegate)GetType().GetMethod(nameof(Around))!.MakeGenericMethod(inner.Method.ReturnType).Invoke(this, [inner])!);

    public Delegate Around<T>(Func<T> one)
    {
        T[] Many() => [.. Enumerable.Range(0, random.Next(4)).Select(_ => one())];
        Dictionary<string, T> Map() => Many().Select(v => (Text(), v)).DistinctBy(p => p.Item1).ToDictionary();
        if (withViews && random.Next(2) == 0)
        {
            return Pick<Delegate>(
            [
                () => (IReadOnlyCollection<T>)Map().Values, () => (ICollection<T>)Map().Values, () => (object)Map().Values,
                () => (IReadOnlyCollection<Hidden<T>>)Many().ToDictionary(v => new Hidden<T>(v)).Keys, () => Many().Select(v => v),
                () => Map().ToImmutableDictionary().Values, () => new SortedList<string, T>(Map(), StringComparer.Ordinal).Values,
                () => (IEnumerable<T>)Map().AsReadOnly().Values, () => (IReadOnlyList<T>)[one(), one()], () => Many().Chunk(2),
                () => Many().Select(v => new List<T> { v, v }), () => Many().GroupBy(_ => 0), () => Many().GroupBy(_ => 0).ToList(),
                () => new ConcurrentBag<T>(Many()), () => new ArraySegment<T>(Many()), () => new ArrayList(Many()),
                () => new ObservableCollection<T>(Many()), () => new LinkedList<T>([one(), one()]).Last,
                () => Many().Select(v => new Hidden<T>(v)).ToImmutableHashSet(), () => (one(), Level.Gold),
                () => (one(), new JObject { ["a"] = new JArray(1, 2), ["b"] = 3 }),
            ]);
        }

        return Pick<Delegate>(
        [
            Many, Map, () => Many().ToList(), () => new Stack<T>(Many()), () => new Queue<T>(Many()), () => new LinkedList<T>(Many()),
            () => new ConcurrentStack<T>(Many()), () => new ConcurrentQueue<T>(Many()), () => Many().ToImmutableArray(),
            () => Many().ToImmutableList(), () => ImmutableStack.Create(Many()), () => ImmutableQueue.Create(Many()),
            () => Many().AsReadOnly(), () => (IReadOnlyList<T>)Many(), () => (object?)one(), () => new[,] { { one() }, { one() } },
            () => new Box<T>(one()), () => random.Next(2) == 0 ? null : new Box<T?>(one()), () => new Hidden<T>(one()),
            () => random.Next(2) == 0 ? (Cell<T>?)null : new Cell<T>(one()), () => (one(), Text()), () => Tuple.Create(Text(), one()),
            () => new SortedDictionary<string, T>(Map(), StringComparer.Ordinal), () => new OrderedDictionary<string, T>(Map()),
            () => new SortedList<string, T>(Map(), StringComparer.Ordinal), () => new ConcurrentDictionary<string, T>(Map()),
            () => Map().ToImmutableDictionary(), () => Map().ToImmutableSortedDictionary(StringComparer.Ordinal), () => Map().AsReadOnly(),
            () => Map().ToDictionary(p => new Box<string>(p.Key), p => p.Value), () => Many().Index().ToDictionary().ToFrozenDictionary(),
            () => Many().Select(v => new Hidden<T>(v)).ToHashSet(), () => Enumerable.Repeat(one(), 2).ToList(),
        ]);
    }

    private Delegate Scalar() => Pick<Delegate>(
    [
        Text, () => (char)Bits(), () => Bits() < 0, () => (sbyte)Bits(), () => (ushort)Bits(), () => (int)Bits(), Bits, () => (ulong)Bits(),
        () => (Int128)Bits() * Bits(), () => BigInteger.Pow(Bits(), 3), () => Pick(Doubles), () => BitConverter.Int64BitsToDouble(Bits()),
        () => BitConverter.Int32BitsToSingle((int)Bits()), () => BitConverter.Int16BitsToHalf((short)Bits()),
        () => new decimal((int)Bits(), (int)Bits(), (int)Bits(), Bits() < 0, (byte)random.Next(29)), () => new Guid(Bytes(16)),
        () => new TimeSpan(Bits()), () => new DateTime(random.NextInt64(DateTime.MaxValue.Ticks), (DateTimeKind)random.Next(3)),
        () => new DateTimeOffset(random.NextInt64(1L << 50, 1L << 61), TimeSpan.FromMinutes(random.Next(-840, 840))),
        () => DateOnly.FromDayNumber(random.Next(3_000_000)), () => new TimeOnly(random.NextInt64(TimeSpan.TicksPerDay)),
        () => (Tint)random.Next(-1, 7), () => (DayOfWeek)random.Next(7), () => Bits() < 0 ? null : (int?)Bits(),
        () => Bytes(random.Next(5)), () => new ReadOnlyMemory<byte>(Bytes(5), 1, 3), () => new LogIndex(random.Next()),
    ]);

    private long Bits() => Pick([0, -1, long.MinValue, long.MaxValue, BitConverter.ToInt64(Bytes(8)), BitConverter.ToInt64(Bytes(8))]);

    private byte[] Bytes(int count) => [.. Enumerable.Range(0, count).Select(_ => (byte)random.Next(256))];

    private string Text() => random.Next(2) == 0 ? Pick(Texts) : $"{(char)random.Next(0x10000)}{(char)random.Next(0xd700, 0xe000)}";

    private T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];
}
