using System.Collections;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftActors.Internal.Values.Copies;

/// <summary>Copies a framework collection: the usual ones directly, the others in the way that their shape reads them.</summary>
internal abstract class CollectionCopier : Copier
{
    private readonly CollectionShape _shape;
    private readonly Declaration<object?>? _comparer;
    private readonly bool _isImmutable;

    private CollectionCopier(Type type)
        : base(type)
    {
        _shape = (CollectionShape)Shape.OfInstance(type);
        _comparer = _shape.Keys is { } keys ? new(Shape.Of(keys.ComparerType)) : null;
        _isImmutable = CapturePlan.IsImmutableCollection(_shape);
    }

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public override object Copy(object value, GraphCopy graph, int row)
    {
        if (!_shape.IsMutable && _shape.Items(value) is null)
        {
            return value;
        }

        object? comparer = _shape.Keys?.ComparerOf(value);
        return (_comparer?.IsShared(comparer) == false ? null : CopyDirectly(value, comparer, graph, row))
            ?? Rebuild(value, comparer, graph, row);
    }

    /// <summary>Null if the collection has to be rebuilt.</summary>
    protected abstract object? CopyDirectly(object value, object? comparer, GraphCopy graph, int row);

    protected abstract object? CopyItem(object? item, int index, GraphCopy graph);

    private object Rebuild(object value, object? comparer, GraphCopy graph, int row)
    {
        int references = graph.References;
        comparer = _comparer?.Copy(comparer, graph);
        object? copy = _shape.IsMutable ? graph.Created(row, _shape.Create(comparer)) : null;
        List<object?> items = new((value as ICollection)?.Count ?? 0);
        foreach (object? item in _shape.Items(value)!)
        {
            items.Add(CopyItem(item, items.Count, graph));
        }

        copy ??= graph.Created(row, _shape.Build!(items, comparer));
        if (_shape.Keys is not null && graph.References != references)
        {
            // In a cycle, a key can be an object whose fields have not been copied yet.
            graph.Deferred.Add(() => _shape.Complete(copy, items));
        }
        else
        {
            _shape.Complete(copy, items);
        }

        return copy;
    }

    internal sealed class OfItems<T>(Type type) : CollectionCopier(type)
    {
        private readonly Declaration<T> _item = new(Shape.Of(typeof(T)));

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        protected override object? CopyDirectly(object value, object? comparer, GraphCopy graph, int row)
        {
            if (_shape.Type == typeof(List<T>))
            {
                List<T> list = ((IEnumerable<T>)value).ToList();
                graph.Created(row, list);
                _item.Replace(CollectionsMarshal.AsSpan(list), graph);
                return list;
            }

            return value is not IEnumerable<T> items || !_item.AreShared(items) ? null : value switch
            {
                // Given the set itself, the constructor would keep its free slots, which decide where later items appear.
                HashSet<T> set => graph.Created(row, new HashSet<T>(set.ToArray(), set.Comparer)),
                SortedSet<T> set => graph.Created(row, new SortedSet<T>(set, set.Comparer)),
                Queue<T> queue => graph.Created(row, new Queue<T>(queue.ToArray())),
                _ => _isImmutable ? graph.Created(row, value) : null,
            };
        }

        protected override object? CopyItem(object? item, int index, GraphCopy graph) => _item.Copy((T)item!, graph);
    }

    internal sealed class OfPairs<TKey, TValue>(Type type) : CollectionCopier(type)
        where TKey : notnull
    {
        private readonly Declaration<TKey> _key = new(Shape.Of(typeof(TKey)));
        private readonly Declaration<TValue> _value = new(Shape.Of(typeof(TValue)));

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        protected override object? CopyDirectly(object value, object? comparer, GraphCopy graph, int row)
        {
            if (value is not IReadOnlyDictionary<TKey, TValue> pairs || !_key.AreShared(pairs.Keys))
            {
                return null;
            }

            bool areShared = _value.AreShared(pairs.Values);
            if (_isImmutable)
            {
                return areShared ? graph.Created(row, value) : null;
            }

            IDictionary<TKey, TValue> copy = value switch
            {
                Dictionary<TKey, TValue> map when areShared => new Dictionary<TKey, TValue>(map, map.Comparer),
                Dictionary<TKey, TValue> map => new Dictionary<TKey, TValue>(map.Count, map.Comparer),
                SortedDictionary<TKey, TValue> map when areShared => new SortedDictionary<TKey, TValue>(map, map.Comparer),
                _ => (IDictionary<TKey, TValue>)_shape.Create(comparer),
            };
            graph.Created(row, copy);
            if (copy.Count < pairs.Count)
            {
                graph.Reserve(areShared ? 0 : pairs.Count);
                foreach (KeyValuePair<TKey, TValue> pair in pairs)
                {
                    copy.Add(pair.Key, _value.Copy(pair.Value, graph));
                }
            }

            return copy;
        }

        protected override object? CopyItem(object? item, int index, GraphCopy graph) =>
            index % 2 == 0 ? _key.Copy((TKey)item!, graph) : _value.Copy((TValue)item!, graph);
    }
}
