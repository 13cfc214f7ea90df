using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Text.Json;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>The supported framework collections, and how each is taken apart and rebuilt.</summary>
internal static class CollectionShapes
{
    public static IReadOnlySet<Type> Types { get; } = new HashSet<Type>
    {
        typeof(List<>), typeof(LinkedList<>), typeof(ObservableCollection<>), typeof(Queue<>), typeof(Stack<>), typeof(HashSet<>),
        typeof(SortedSet<>), typeof(ConcurrentQueue<>), typeof(ConcurrentStack<>), typeof(ConcurrentBag<>), typeof(ImmutableArray<>),
        typeof(ImmutableList<>), typeof(ImmutableQueue<>), typeof(ImmutableStack<>), typeof(ImmutableHashSet<>),
        typeof(ImmutableSortedSet<>), typeof(FrozenSet<>), typeof(Memory<>), typeof(ReadOnlyMemory<>), typeof(ArraySegment<>),
        typeof(Dictionary<,>), typeof(SortedDictionary<,>), typeof(SortedList<,>), typeof(OrderedDictionary<,>),
        typeof(ConcurrentDictionary<,>), typeof(ImmutableDictionary<,>), typeof(ImmutableSortedDictionary<,>),
        typeof(FrozenDictionary<,>), typeof(PriorityQueue<,>),
    };

    public static CollectionShape? Find(Type type)
    {
        if (!Types.Contains(ShapeAnalysis.Definition(type)))
        {
            // Frozen collections and views of sorted sets are instances of hidden subclasses.
            bool isHidden = ApplicationTypes.IsFramework(type.Assembly) && !ShapeAnalysis.Definition(type).IsVisible;
            return isHidden && type.BaseType is { } parent ? Find(parent) : null;
        }

        string factory = type.GenericTypeArguments.Length == 1 ? nameof(OfItems) : nameof(OfPairs);
        return (CollectionShape)typeof(CollectionShapes).GetMethod(factory, BindingFlags.Static | BindingFlags.Public)!
            .MakeGenericMethod(type.GenericTypeArguments).Invoke(null, [type])!;
    }

    public static CollectionShape OfItems<T>(Type type)
    {
        return TypeNames.WithoutArity(type.Name) switch
        {
            nameof(Queue<>) => Mutable<Queue<T>>((c, item) => c.Enqueue(item)),
            nameof(ConcurrentQueue<>) => Mutable<ConcurrentQueue<T>>((c, item) => c.Enqueue(item)),
            nameof(Stack<>) => Mutable<Stack<T>>((c, item) => c.Push(item), isLifo: true),
            nameof(ConcurrentStack<>) => Mutable<ConcurrentStack<T>>((c, item) => c.Push(item), isLifo: true),
            nameof(ConcurrentBag<>) => Mutable<ConcurrentBag<T>>((c, item) => c.Add(item), isLifo: true),
            nameof(HashSet<>) or nameof(SortedSet<>) => new(type) { Keys = new(type), Fill = FillSet },
            nameof(ImmutableHashSet<>) => Set((items, c) => items.ToImmutableHashSet((IEqualityComparer<T>?)c)),
            nameof(ImmutableSortedSet<>) => Set((items, c) => items.ToImmutableSortedSet((IComparer<T>?)c)),
            nameof(FrozenSet<>) => Set((items, c) => items.ToFrozenSet((IEqualityComparer<T>?)c)),
            nameof(ImmutableArray<>) => Built<ImmutableArray<T>>(c => c.IsDefault ? null : c.AsEnumerable(), items => [.. items]),
            nameof(ImmutableList<>) => Built<ImmutableList<T>>(c => c, items => [.. items]),
            nameof(ImmutableQueue<>) => Built<ImmutableQueue<T>>(c => c, ImmutableQueue.CreateRange),
            nameof(ImmutableStack<>) => Built<ImmutableStack<T>>(c => c.Reverse(), ImmutableStack.CreateRange),
            nameof(Memory<>) => Built<Memory<T>>(c => c.ToArray(), items => items),
            nameof(ReadOnlyMemory<>) => Built<ReadOnlyMemory<T>>(c => c.ToArray(), items => items),
            nameof(ArraySegment<>) => Built<ArraySegment<T>>(c => c.Array is null ? null : c.AsEnumerable(), items => items),
            _ => Mutable<ICollection<T>>((c, item) => c.Add(item)),
        };

        CollectionShape Mutable<TCollection>(Action<TCollection, T> add, bool isLifo = false) => new(type)
        {
            Items = c => isLifo ? ((IEnumerable<T>)c).Reverse() : (IEnumerable<T>)c,
            Fill = (c, items) =>
            {
                (c as List<T>)?.EnsureCapacity(items.Count);
                items.ForEach(item => add((TCollection)c, (T)item!));
            },
        };

        CollectionShape Built<TCollection>(Func<TCollection, IEnumerable<T>?> itemsOf, Func<T[], TCollection> build) => new(type)
        {
            Items = c => itemsOf((TCollection)c),
            Build = (items, _) => build([.. items.Cast<T>()])!,
        };

        CollectionShape Set(Func<IEnumerable<T>, object?, object> build) => new(type)
        {
            Keys = new(type),
            Build = (items, comparer) => build(items.Cast<T>(), comparer),
            Finds = (c, items) => c is ICollection<T> set && set.Count == items.Count && items.Cast<T>().All(set.Contains),
        };

        static void FillSet(object set, List<object?> items)
        {
            (set as HashSet<T>)?.EnsureCapacity(items.Count);
            if (!items.Cast<T>().All(((ISet<T>)set).Add))
            {
                throw new JsonException("The items of a set are not distinct.");
            }
        }
    }

    public static CollectionShape OfPairs<TKey, TValue>(Type type)
        where TKey : notnull
    {
        return TypeNames.WithoutArity(type.Name) switch
        {
            nameof(ImmutableDictionary<,>) => Built((pairs, c) => pairs.ToImmutableDictionary((IEqualityComparer<TKey>?)c)),
            nameof(ImmutableSortedDictionary<,>) => Built((pairs, c) => pairs.ToImmutableSortedDictionary((IComparer<TKey>?)c)),
            nameof(FrozenDictionary<,>) => Built((pairs, c) => pairs.ToFrozenDictionary((IEqualityComparer<TKey>?)c)),

            // Enqueuing in heap order rebuilds the same heap, so that equal priorities leave in the same order on every member.
            nameof(PriorityQueue<,>) => new(type)
            {
                Keys = new(type),
                Items = c =>
                    Flatten(((PriorityQueue<TKey, TValue>)c).UnorderedItems.Select(i => KeyValuePair.Create(i.Element, i.Priority))),
                Fill = Each<PriorityQueue<TKey, TValue>>((c, element, priority) => c.Enqueue(element, priority)),
            },
            string name => new(type)
            {
                Keys = new(type),
                KeepsInsertionOrder = name is nameof(OrderedDictionary<,>),
                Items = Flatten,
                Fill = Each<IDictionary<TKey, TValue>>((c, key, value) => c.Add(key, value)),
                Pairs = new PairReader.Of<TKey, TValue>(),
            },
        };

        CollectionShape Built(Func<IEnumerable<KeyValuePair<TKey, TValue>>, object?, object> build) => new(type)
        {
            Keys = new(type),
            Items = c => type.GetProperty("ValueComparer")?.GetValue(c) is { } values && !values.Equals(EqualityComparer<TValue>.Default)
                ? throw new NotSupportedException("the dictionary has a comparer for its values.")
                : Flatten(c),
            Build = (items, comparer) => build(Pairs(items), comparer),
            Finds = (c, items) =>
                c is IDictionary<TKey, TValue> map && map.Count * 2 == items.Count && Pairs(items).All(p => map.ContainsKey(p.Key)),
        };

        static Action<object, List<object?>> Each<TCollection>(Action<TCollection, TKey, TValue> add) => (collection, items) =>
        {
            foreach ((TKey key, TValue value) in Pairs(items))
            {
                add((TCollection)collection, key, value);
            }
        };

        static IEnumerable<object?> Flatten(object pairs)
        {
            foreach ((TKey key, TValue value) in (IEnumerable<KeyValuePair<TKey, TValue>>)pairs)
            {
                yield return key;
                yield return value;
            }
        }

        static IEnumerable<KeyValuePair<TKey, TValue>> Pairs(List<object?> items)
        {
            for (int i = 0; i < items.Count; i += 2)
            {
                yield return new((TKey)items[i]!, (TValue)items[i + 1]!);
            }
        }
    }
}
