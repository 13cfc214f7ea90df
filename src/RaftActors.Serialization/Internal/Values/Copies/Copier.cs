using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Copies;

/// <summary>How a <see cref="GraphCopy"/> copies the instances of exactly one type. Thread-safe.</summary>
internal abstract class Copier(Type type)
{
    /// <summary>How many levels of read-only fields are searched to find that an instance cannot change.</summary>
    public const int LookAhead = 3;

    private static readonly ConcurrentDictionary<Type, Copier> Known = new();

    public Type Type { get; } = type;

    public bool HasIdentity { get; } = Shape.OfInstance(type).HasIdentity;

    /// <inheritdoc cref="ViewLinks.KindOf"/>
    public string? ViewKind { get; } = ViewLinks.KindOf(type);

    /// <exception cref="NotSupportedException">Only writing and reading can copy this type, or refuse it.</exception>
    public static Copier For(Type type, Shape declared)
    {
        Type stored = Shape.OfInstance(type).Type;
        if (declared is JsonNetShape or RefusedShape || !stored.IsAssignableTo(declared.Type))
        {
            throw new NotSupportedException();
        }

        if (stored != declared.Type)
        {
            declared.Names.NameOf(stored, mustResolve: true);
        }

        return Known.GetOrAdd(type, Create);
    }

    /// <summary>Whether an assignment copies every value that is declared so.</summary>
    public static bool IsFixed(Shape declared) =>
        declared is not JsonNetShape && CapturePlan.IsFixed(declared.Type) && ShapeAnalysis.FirstRefusal(declared.Type) is null;

    /// <summary>Whether the instance can stand for its copy.</summary>
    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public virtual bool IsShared(object value, int levels) => false;

    /// <summary>Makes the copy, and passes it with the row to <see cref="GraphCopy.Created"/>.</summary>
    public abstract object Copy(object value, GraphCopy graph, int row);

    protected static T Instantiate<T>(Type generic, Type[] types, object argument) =>
        (T)Activator.CreateInstance(generic.MakeGenericType(types), argument)!;

    private static Copier Create(Type type) => Shape.OfInstance(type) switch
    {
        // A bare object is a lock, and a capture leaves it to the writer to refuse a type.
        Shape shape and not DefaultComparerShape
            when type != typeof(object) && CapturePlan.IsImmutable(type) && ShapeAnalysis.FirstRefusal(shape.Type) is null =>
            new Immutable(type),
        ObjectShape { IsPlain: true } shape => new ObjectCopier(shape),
        ArrayShape when type.IsSZArray => Instantiate<Copier>(typeof(ArrayCopier<>), [type.GetElementType()!], type),

        // A lazy sequence may never end, and subscribers may get lost.
        CollectionShape { Type.GenericTypeArguments: var items } shape
            when (shape.Type == type || type.IsAssignableTo(typeof(ICollection))) && Subscriptions.EventsOf(type) is [] =>
            Instantiate<Copier>(items is [_] ? typeof(CollectionCopier.OfItems<>) : typeof(CollectionCopier.OfPairs<,>), items, type),
        Shape shape when shape is DefaultComparerShape || shape == Scalars.Find(type) => new Leaf(type, shape),
        _ => throw new NotSupportedException(),
    };

    private sealed class Immutable(Type type) : Copier(type)
    {
        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override bool IsShared(object value, int levels) => true;

        public override object Copy(object value, GraphCopy graph, int row) => graph.Created(row, value);
    }

    /// <summary>A value that refers to no other, so that it can be written and read by itself.</summary>
    private sealed class Leaf(Type type, Shape shape) : Copier(type)
    {
        public override bool IsShared(object value, int levels) => shape is DefinedShape defined && defined.IsImmutable(value);

        public override object Copy(object value, GraphCopy graph, int row) => graph.Created(row, value switch
        {
            byte[] or Memory<byte> or ReadOnlyMemory<byte> => shape.Detach(value),
            _ => ValueFormat.Decode(ValueFormat.Write(value, shape, ValueUse.State, graph.System), shape, ValueUse.State, graph.System),
        });
    }

    private sealed class ArrayCopier<T>(Type type) : Copier(type)
    {
        private readonly Declaration<T> _item = new(Shape.Of(typeof(T)));

        [MethodImpl(GraphCapture.WhileCommandsWait)]
        public override object Copy(object value, GraphCopy graph, int row)
        {
            T[] copy = [.. (T[])value];
            graph.Created(row, copy);
            _item.Replace(copy, graph);
            return copy;
        }
    }
}
