using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftActors.Internal.Values.Captures;

/// <summary>What a <see cref="GraphCapture"/> has to do with the instances of exactly one type. Thread-safe.</summary>
internal sealed class CapturePlan
{
    // A generic type can expand without end.
    private const int MaxTypes = 200;

    private static readonly ConcurrentDictionary<Type, CapturePlan> Known = new();
    private static readonly ConcurrentDictionary<Type, bool> WithoutIdentity = new();

    private CapturePlan(Type type)
    {
        Shape = Shape.OfInstance(type);
        IsShared = IsImmutable(type);
        HoldsNoIdentity = HasNoIdentityInside(Shape, []);
        IsSupported = Shape is not ObjectShape { Callbacks.Packs: true }
            && (Shape is EnumShape or RefusedShape || !Shape.Parts.Any(part => Shape.Of(part.Type) is JsonNetShape))
            && (Shape as ObjectShape)?.Members.Any(m => m.Shape is JsonNetShape) != true;
        if (IsShared || !IsSupported)
        {
            return;
        }

        Events = Shape is ObjectShape or CollectionShape && Shape.Type == type ? Subscriptions.EventsOf(type) : [];
        if (Shape is ObjectShape owner)
        {
            FieldInfo[] stored = Array.ConvertAll(owner.Members, m => m.Field);
            Changing = [.. stored.Where(CanBeAssigned).Select(CapturedField.FactoryFor)];
            Leading = [.. stored.Where(f => !IsFixed(f.FieldType)).Select(f => (f, f.FieldType.IsValueType ? Slot.Struct : Slot.Field))];
        }
        else if (Shape is CollectionShape or ArrayShape)
        {
            Items = ItemCopier.For(Shape);
        }
    }

    public Shape Shape { get; }

    /// <summary>Neither an instance nor anything that it leads to can change.</summary>
    public bool IsShared { get; }

    /// <summary>An instance leads to nothing that could be written as a shared reference.</summary>
    public bool HoldsNoIdentity { get; }

    /// <summary>False if writing runs callbacks or converters, which need the state itself.</summary>
    public bool IsSupported { get; }

    /// <summary>The stored fields that are not read-only.</summary>
    public Func<CapturedField>[] Changing { get; } = [];

    /// <summary>The stored fields that may lead to something that can change.</summary>
    public (FieldInfo Field, Slot Slot)[] Leading { get; } = [];

    public FieldInfo[] Events { get; } = [];

    /// <summary>For collections and arrays.</summary>
    public ItemCopier? Items { get; }

    public static CapturePlan Of(Type type) => Known.GetOrAdd(type, static type => new(type));

    /// <inheritdoc cref="IsShared"/>
    public static bool IsImmutable(Type type) => CannotChange(type, isBoxed: true, []);

    /// <summary>True if copying a field or item of this declared type preserves all that it leads to.</summary>
    public static bool IsFixed(Type declared) => IsFixed(declared, []);

    /// <summary>True if no value that is declared with this type is, or leads to, an instance that could be shared.</summary>
    public static bool HasNoIdentity(Type declared) => WithoutIdentity.GetOrAdd(declared, static type => HasNoIdentity(type, []));

    /// <summary><see cref="Memory{T}"/> and <see cref="ArraySegment{T}"/> are not mutable themselves, but their arrays are.</summary>
    public static bool IsImmutableCollection(Shape shape) =>
        shape is CollectionShape && shape.Type.Namespace is "System.Collections.Immutable" or "System.Collections.Frozen";

    // A method of a struct that is not read-only can assign "this", and with it the read-only fields.
    public static bool CanBeAssigned(FieldInfo field) =>
        !field.IsInitOnly || (field.DeclaringType is { IsValueType: true } owner && !owner.IsDefined(typeof(IsReadOnlyAttribute)));

    private static bool IsFixed(Type declared, HashSet<Type> seen)
    {
        declared = Nullable.GetUnderlyingType(declared) ?? declared;
        return !seen.Add(declared) || (declared.IsSealed && seen.Count < MaxTypes && CannotChange(declared, isBoxed: false, seen));
    }

    private static bool CannotChange(Type type, bool isBoxed, HashSet<Type> seen) => Shape.OfInstance(type) switch
    {
        // A refused value is refused for its type alone.
        EnumShape or DefaultComparerShape or RefusedShape => true,
        ObjectShape shape => shape.IsPlain && shape.Members.All(m =>
            (!CanBeAssigned(m.Field) || (type.IsValueType && !isBoxed)) && m.Shape is not JsonNetShape && IsFixed(m.Field.FieldType, seen)),
        CollectionShape shape => IsImmutableCollection(shape) && shape.Keys is null && shape.Parts.All(p => IsFixed(p.Type, seen)),
        Shape shape => shape == Scalars.Find(type) && shape is not DefinedShape && !shape.HasIdentity
            && type != typeof(Memory<byte>) && type != typeof(ReadOnlyMemory<byte>) && type != typeof(JsonElement),
    };

    private static bool HasNoIdentityInside(Shape shape, HashSet<Type> seen) => shape switch
    {
        ObjectShape { Collection: not null } or CollectionShape { Keys: not null } => false,
        ObjectShape or CollectionShape or ArrayShape => shape.Parts.All(part => HasNoIdentity(part.Type, seen)),
        _ => shape is EnumShape || shape == Scalars.Find(shape.Type),
    };

    private static bool HasNoIdentity(Type declared, HashSet<Type> seen) => !seen.Add(declared)
        || (declared.IsSealed && seen.Count < MaxTypes && Shape.OfInstance(declared) is { HasIdentity: false } shape
            && HasNoIdentityInside(shape, seen));
}
