using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Copies;

/// <summary>Copies the values of one member, or the items of one type of collection, by their actual types. Thread-safe.</summary>
internal sealed class Declaration<T>(Shape declared)
{
    private readonly ConcurrentDictionary<Type, Copier> _copiers = new();
    private readonly bool _isFixed = Copier.IsFixed(declared);
    private Copier? _first;

    [MethodImpl(MethodImplOptions.AggressiveInlining | GraphCapture.WhileCommandsWait)]
    public T Copy(T value, GraphCopy graph) => _isFixed || value is not object held ? value : (T)graph.Copy(held, CopierOf(held));

    [MethodImpl(MethodImplOptions.AggressiveInlining | GraphCapture.WhileCommandsWait)]
    public bool IsShared(T value, int levels = Copier.LookAhead) =>
        _isFixed || value is not object held || CopierOf(held).IsShared(held, levels);

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public bool AreShared(IEnumerable<T> items)
    {
        if (!_isFixed)
        {
            foreach (T item in items)
            {
                if (!IsShared(item))
                {
                    return false;
                }
            }
        }

        return true;
    }

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public void Replace(Span<T> items, GraphCopy graph)
    {
        for (int i = 0; !_isFixed && i < items.Length; i++)
        {
            items[i] = Copy(items[i], graph);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Copier CopierOf(object value) => _first is { } first && ReferenceEquals(first.Type, value.GetType()) ? first : Find(value);

    private Copier Find(object value)
    {
        Copier copier = _copiers.GetOrAdd(value.GetType(), Copier.For, declared);
        _first ??= copier;
        return copier;
    }
}
