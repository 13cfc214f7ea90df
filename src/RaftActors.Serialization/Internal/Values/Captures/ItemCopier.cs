using System.Collections;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace RaftActors.Internal.Values.Captures;

/// <summary>Copies the items of one type of collection into an array, without boxing them or calling a comparer. Thread-safe.</summary>
internal abstract class ItemCopier
{
    private const int PrefetchDistance = 8;

    /// <summary>The declared types of the items show that none of them can change.</summary>
    public abstract bool AreFixed { get; }

    public static ItemCopier For(Shape shape)
    {
        Type[] columns = [.. shape.Parts.Select(part => part.Type)];
        Type copier = (columns.Length == 1 ? typeof(OfItems<>) : typeof(OfPairs<,>)).MakeGenericType(columns);
        return (ItemCopier)Activator.CreateInstance(copier, shape as CollectionShape)!;
    }

    /// <summary>The items in the order in which they are written; null for a struct that wraps no array.</summary>
    public abstract Array? Copy(object collection);

    /// <summary>The items of a copy, like <see cref="CollectionShape.Items"/>.</summary>
    public abstract IEnumerable Enumerate(Array copy);

    /// <summary>Whether all items, or all keys, are <see cref="CapturePlan.IsShared"/>.</summary>
    public abstract bool AreShared(Array copy, GraphCapture capture, bool keysOnly);

    public abstract void Visit(Array copy, GraphCapture capture, Slot slot);

    private static Slot SlotOf<T>(Slot ofReferences) => typeof(T).IsValueType ? Slot.Struct : ofReferences;

    /// <summary>
    /// Items that were replaced at random are scattered over the heap, and waiting for each is a large part of encoding them. An item's
    /// strings mostly follow it. The address is only a hint, so it does no harm if the item moves.
    /// </summary>
    private static unsafe void Prefetch<T>(T item)
    {
        if (Sse.IsSupported && !typeof(T).IsValueType)
        {
            const int Line = 64, Lines = 4;
            byte* start = (byte*)Unsafe.As<T, nint>(ref item);
            for (int line = 0; line < Lines; line++)
            {
                Sse.Prefetch0(start + (line * Line));
            }
        }
    }

    private sealed class OfItems<T>(CollectionShape? shape) : ItemCopier
    {
        public override bool AreFixed { get; } = CapturePlan.IsFixed(typeof(T));

        public override Array? Copy(object collection)
        {
            if (shape is null)
            {
                Array array = (Array)collection;
                return array is T[] row ? new ReadOnlySpan<T>(row).ToArray() : array.Cast<T>().ToArray();
            }

            IEnumerable<T>? items = (IEnumerable<T>?)shape.Items(collection);
            if (shape.Keys is not null || !ReferenceEquals(items, collection) || items is ICollection)
            {
                return items?.ToArray();
            }

            T[] evaluated = [.. items!.Take(ValueWriter.MaxLazyItems + 1)];
            return evaluated.Length <= ValueWriter.MaxLazyItems ? evaluated : throw new NotSupportedException();
        }

        public override IEnumerable Enumerate(Array copy)
        {
            T[] items = (T[])copy;
            for (int i = 0; i < items.Length; i++)
            {
                Prefetch(items[Math.Min(i + PrefetchDistance, items.Length - 1)]);
                yield return items[i];
            }
        }

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override bool AreShared(Array copy, GraphCapture capture, bool keysOnly)
        {
            foreach (T item in AreFixed ? [] : (T[])copy)
            {
                if (!capture.IsShared(item))
                {
                    return false;
                }
            }

            return true;
        }

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override void Visit(Array copy, GraphCapture capture, Slot slot)
        {
            slot = SlotOf<T>(slot);
            foreach (T item in (T[])copy)
            {
                capture.Visit(item, slot);
            }
        }
    }

    private sealed class OfPairs<TKey, TValue>(CollectionShape shape) : ItemCopier
    {
        private readonly bool _areKeysFixed = CapturePlan.IsFixed(typeof(TKey));
        private readonly bool _areValuesFixed = CapturePlan.IsFixed(typeof(TValue));

        public override bool AreFixed => _areKeysFixed && _areValuesFixed;

        public override Array Copy(object collection)
        {
            // It refuses a comparer for values, and enumerates nothing yet.
            _ = shape.Items(collection);
            return collection is PriorityQueue<TKey, TValue> queue
                ? queue.UnorderedItems.Select(item => KeyValuePair.Create(item.Element, item.Priority)).ToArray()
                : ((IEnumerable<KeyValuePair<TKey, TValue>>)collection).ToArray();
        }

        public override IEnumerable Enumerate(Array copy)
        {
            KeyValuePair<TKey, TValue>[] pairs = (KeyValuePair<TKey, TValue>[])copy;
            for (int i = 0; i < pairs.Length; i++)
            {
                int ahead = Math.Min(i + PrefetchDistance, pairs.Length - 1);
                Prefetch(pairs[ahead].Key);
                Prefetch(pairs[ahead].Value);
                yield return pairs[i].Key;
                yield return pairs[i].Value;
            }
        }

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override bool AreShared(Array copy, GraphCapture capture, bool keysOnly)
        {
            (bool keys, bool values) = (!_areKeysFixed, !_areValuesFixed && !keysOnly);
            foreach (KeyValuePair<TKey, TValue> pair in keys || values ? (KeyValuePair<TKey, TValue>[])copy : [])
            {
                if ((keys && !capture.IsShared(pair.Key)) || (values && !capture.IsShared(pair.Value)))
                {
                    return false;
                }
            }

            return true;
        }

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override void Visit(Array copy, GraphCapture capture, Slot slot)
        {
            (Slot ofKeys, Slot ofValues) = (SlotOf<TKey>(slot), SlotOf<TValue>(slot));
            foreach (KeyValuePair<TKey, TValue> pair in (KeyValuePair<TKey, TValue>[])copy)
            {
                if (!_areKeysFixed)
                {
                    capture.Visit(pair.Key, ofKeys);
                }

                if (!_areValuesFixed)
                {
                    capture.Visit(pair.Value, ofValues);
                }
            }
        }
    }
}
