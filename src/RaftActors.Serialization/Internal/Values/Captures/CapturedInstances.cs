using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Captures;

/// <summary>What the instances of one type held when they were captured, one row for each. An instance may have several rows.</summary>
internal sealed class CapturedInstances(Type type)
{
    private readonly Chunks<object> _instances = new();
    private readonly Chunks<object?> _copies = new();
    private CapturedField[]? _fields;
    private Dictionary<object, int>? _rows;
    private int _current;

    public Type Type { get; } = type;

    public CapturePlan Plan { get; } = CapturePlan.Of(type);

    public int Count => _instances.Count;

    /// <param name="instance">Its fields that can change are saved.</param>
    /// <param name="copy">Its other content. Either all instances of a type have one, or none has.</param>
    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public void Add(object instance, object? copy)
    {
        _instances.Add(instance);
        if (copy is not null)
        {
            _copies.Add(copy);
        }

        foreach (CapturedField field in _fields ??= Array.ConvertAll(Plan.Changing, create => create()))
        {
            field.Add(instance);
        }
    }

    /// <summary>An object whose stored fields are those that the instance had.</summary>
    public object FieldsOf(object instance)
    {
        if (Plan.Changing.Length == 0 || RowOf(instance) is not (>= 0 and int row))
        {
            return instance;
        }

        // For the read-only fields. Whatever this reads of the others is overwritten.
        object copy = Clone(instance);
        foreach (CapturedField field in _fields!)
        {
            field.Restore(row, copy);
        }

        return copy;
    }

    public object? CopyOf(object instance) => _copies.Count == 0 ? null : _copies[RowOf(instance)];

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(MemberwiseClone))]
    private static extern object Clone(object instance);

    // Instances are mostly written in the order in which they were captured, and then no index is needed.
    private int RowOf(object instance)
    {
        if (Count > 0)
        {
            int next = _current + 1 == Count ? 0 : _current + 1;
            if (ReferenceEquals(_instances[next], instance))
            {
                return _current = next;
            }

            if (ReferenceEquals(_instances[_current], instance))
            {
                return _current;
            }

            if ((_rows ??= Index()).TryGetValue(instance, out int row))
            {
                return _current = row;
            }
        }

        // A struct that is not boxed in the state was saved with its holder.
        return Type.IsValueType ? -1 : throw new InvalidOperationException("another thread has changed the state.");
    }

    private Dictionary<object, int> Index()
    {
        Dictionary<object, int> rows = new(Count, ReferenceEqualityComparer.Instance);
        for (int row = 0; row < Count; row++)
        {
            rows.TryAdd(_instances[row], row);
        }

        return rows;
    }
}
