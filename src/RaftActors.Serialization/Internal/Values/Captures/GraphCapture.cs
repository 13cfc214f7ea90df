using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Internal.Values.Captures;

/// <summary>
/// The content that the mutable parts of a value had at one moment. A <see cref="ValueWriter"/> walks the original instances and takes
/// their content from here, so the value may change meanwhile. One thread at a time.
/// </summary>
/// <remarks>
/// The saved content refers to the original instances, not to copies. So shared references, cycles and static instances need no care, no
/// key is hashed again, and whatever cannot change is not copied at all.
/// </remarks>
internal sealed class GraphCapture
{
    /// <summary>A capture is rare, so tiered compilation would run much of the first ones unoptimized.</summary>
    public const MethodImplOptions WhileCommandsWait = MethodImplOptions.AggressiveOptimization;

    // Saving so little twice costs less than remembering that it was saved.
    private const int UntrackedItems = 16;
    private const int UntrackedBytes = 256;

    // An untracked instance may be passed twice on one path.
    private const int MaxDepth = 3 * ValueWriter.MaxDepth;

    private readonly Dictionary<Type, CapturedInstances> _types = [];
    private readonly bool _withValues;
    private Dictionary<(Type Type, object Slice), object>? _slices;
    private HashSet<object>? _visited;
    private CapturedInstances? _last;
    private int _depth;

    private GraphCapture(bool withValues) => _withValues = withValues;

    /// <summary>
    /// Whether reading back the items of a collection apart from each other proves as much as reading back the whole value: reading runs
    /// none of the application's code that could see several of them, and no key can have changed since it was added.
    /// </summary>
    public bool IsDivisible { get; private set; } = true;

    /// <summary>Whether some instances may have been made by capturing: by a lazy sequence, or to stand for another instance.</summary>
    public bool HasMadeParts { get; private set; }

    /// <summary>The subscribers that the instances had.</summary>
    public List<(FieldInfo Event, Delegate Handlers)> Handlers { get; } = [];

    /// <summary>About how many instances were saved.</summary>
    public int Count => _types.Values.Sum(instances => instances.Count);

    /// <summary>Null if the value has a part that can only be written while nothing changes it.</summary>
    /// <param name="value">The value.</param>
    /// <param name="withValues">False saves only what <see cref="ValueWriter.Discover"/> needs.</param>
    public static GraphCapture? Of(object value, bool withValues)
    {
        try
        {
            GraphCapture capture = new(withValues);
            capture.Visit(value, Slot.Field);
            capture._visited = null;
            return capture;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // If the value is at fault, encoding meets the same failure and reports it.
            return null;
        }
    }

    [MethodImpl(WhileCommandsWait)]
    public bool IsShared(object? value) => value is null || InstancesOf(value).Plan.IsShared;

    public bool HoldsNoIdentity(object value) => InstancesOf(value).Plan.HoldsNoIdentity;

    /// <inheritdoc cref="CapturedInstances.FieldsOf"/>
    public object FieldsOf(object instance) => InstancesOf(instance).FieldsOf(instance);

    /// <summary>What <see cref="Shape.Detach"/> gave, or the collection that an object derives from; null if nothing was saved.</summary>
    public object? CopyOf(object value) =>
        value is ValueType ? _slices?.GetValueOrDefault((value.GetType(), value)) : InstancesOf(value).CopyOf(value);

    /// <summary>Null if the collection cannot change.</summary>
    public IEnumerable? ItemsOf(object collection) =>
        CopyOf(collection) is Array copy ? InstancesOf(collection).Plan.Items!.Enumerate(copy) : null;

    [MethodImpl(WhileCommandsWait)]
    public void Visit(object? value, Slot slot)
    {
        if (value is null || InstancesOf(value) is not { Plan.IsShared: false } instances)
        {
            return;
        }

        CapturePlan plan = instances.Plan;
        if (!plan.IsSupported || ++_depth > MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
        {
            throw new NotSupportedException();
        }

        if (_withValues || !plan.HoldsNoIdentity)
        {
            if (plan.Shape is ObjectShape shape)
            {
                VisitObject(value, shape, instances, slot);
            }
            else if (plan.Items is { } items)
            {
                VisitCollection(value, items, instances);
            }
            else
            {
                VisitOther(value, instances);
            }
        }

        _depth--;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private CapturedInstances InstancesOf(object value)
    {
        Type type = value.GetType();
        if (!ReferenceEquals(_last?.Type, type) && !_types.TryGetValue(type, out _last))
        {
            _types[type] = _last = new(type);
        }

        return _last!;
    }

    private bool IsNew(object value) => value is ValueType ? CopyOf(value) is null : Track(value);

    private bool Track(object value) => (_visited ??= new(ReferenceEqualityComparer.Instance)).Add(value);

    [MethodImpl(WhileCommandsWait)]
    private void VisitObject(object value, ObjectShape shape, CapturedInstances instances, Slot slot)
    {
        // Tracking costs more than saving, and an item or a leaf is saved at most once for each reference to it.
        CapturePlan plan = instances.Plan;
        bool isTracked = (slot == Slot.Field && plan.Leading.Length > 0) || plan.Events.Length > 0 || shape.Collection is not null;
        if (isTracked && slot != Slot.Struct && !Track(value))
        {
            return;
        }

        IsDivisible &= shape.IsPlain;
        object? items = shape.Collection?.Copy(value);
        HasMadeParts |= items is not null;
        if (slot != Slot.Struct && (plan.Changing.Length > 0 || items is not null))
        {
            instances.Add(value, items);
        }

        SaveHandlers(value, plan);
        Visit(items, Slot.Field);
        foreach ((FieldInfo field, Slot held) in plan.Leading)
        {
            Visit(field.GetValue(value), held);
        }
    }

    [MethodImpl(WhileCommandsWait)]
    private void VisitCollection(object value, ItemCopier items, CapturedInstances instances)
    {
        CapturePlan plan = instances.Plan;
        bool isTracked = value is ValueType or not ICollection { Count: <= UntrackedItems } || plan.Events.Length > 0;
        if (isTracked && !IsNew(value))
        {
            return;
        }

        bool isImmutable = CapturePlan.IsImmutableCollection(plan.Shape);
        KeyComparison? keys = (plan.Shape as CollectionShape)?.Keys;
        object? comparer = keys?.ComparerOf(value);
        Array? copy = isImmutable && items.AreFixed ? null : items.Copy(value);
        bool areShared = copy is null || items.AreShared(copy, this, keysOnly: false);
        if (!isTracked && !(areShared && IsShared(comparer)) && !IsNew(value))
        {
            return;
        }

        // A struct has no identity to track, so only its copy shows that it was visited.
        if (copy is not null && (!isImmutable || (value is ValueType && copy.Length > UntrackedItems)))
        {
            HasMadeParts |= plan.Shape.Type != instances.Type;
            Save(value, copy, instances);
        }

        SaveHandlers(value, plan);
        IsDivisible &= keys is null || (IsShared(comparer) && (areShared || items.AreShared(copy!, this, keysOnly: true)));
        Visit(comparer, Slot.Field);
        if (!areShared)
        {
            items.Visit(copy!, this, value is ValueType ? Slot.Field : Slot.Item);
        }
    }

    private void VisitOther(object value, CapturedInstances instances)
    {
        Shape shape = instances.Plan.Shape;
        if (value is JsonElement element)
        {
            // An element is its own clone unless its document can be disposed.
            if (element.ValueKind != JsonValueKind.Undefined && !RuntimeHelpers.Equals(element.Clone(), value))
            {
                throw new NotSupportedException();
            }
        }
        else if (shape is DefinedShape defined)
        {
            // Its definition is written only with its first use.
            IsDivisible = defined.IsImmutable(value) ? false : throw new NotSupportedException();
        }
        else if (value is byte[] { Length: <= UntrackedBytes } || IsNew(value))
        {
            object copy = shape.Detach(value);
            Save(value, copy, instances);
            HasMadeParts |= copy is StrongBox<object?>;
            Visit((copy as StrongBox<object?>)?.Value, Slot.Field);
        }
    }

    // Memory and ArraySegment are boxed again each time, and are equal if they show the same part of the same array.
    private void Save(object value, object copy, CapturedInstances instances)
    {
        if (value is ValueType)
        {
            (_slices ??= [])[(instances.Type, value)] = copy;
        }
        else
        {
            instances.Add(value, copy);
        }
    }

    [MethodImpl(WhileCommandsWait)]
    private void SaveHandlers(object value, CapturePlan plan)
    {
        foreach (FieldInfo field in plan.Events)
        {
            if (value is not ValueType && field.GetValue(value) is Delegate handlers)
            {
                Handlers.Add((field, handlers));
                IsDivisible = false;
            }
        }
    }
}
