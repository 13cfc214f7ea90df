using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftActors.Internal.Values;

/// <summary>How the values of one type map to JSON. A type is analysed once per process. Thread-safe.</summary>
internal abstract class Shape(Type type)
{
    private static readonly ConcurrentDictionary<Type, Shape> Known = new();

    public static Shape Any { get; } = Of(typeof(object));

    public Type Type => type;

    /// <summary>The stored names of the types that can appear where this type is declared.</summary>
    public TypeNames Names => field ??= new TypeNames(type);

    /// <summary>True if a program can tell two references to one instance from references to two equal instances.</summary>
    public virtual bool HasIdentity => false;

    /// <summary>True if its values hold no sequence, and nothing of another type than the declared one.</summary>
    public virtual bool IsLeaf => false;

    /// <summary>The declared types inside this one, with the name of the member that declares each.</summary>
    public virtual IEnumerable<(string? Name, Type Type)> Parts => [];

    /// <summary>The shape of a declared type, which must be able to hold what is read.</summary>
    public static Shape Of(Type type) => OfInstance(type) is var shape && shape.Type.IsAssignableTo(type)
        ? shape
        : new RefusedShape(type, $"would arrive as {TypeNames.Display(shape.Type)}; declare that type or one of its interfaces");

    /// <summary>The shape of a value's actual type. A lazy sequence or a hidden subclass has that of the type it arrives as.</summary>
    public static Shape OfInstance(Type type) => Known.GetOrAdd(type, ShapeAnalysis.Analyse);

    /// <summary>For a <see cref="GraphCapture"/>: what writing needs of a mutable value other than an object or collection.</summary>
    /// <exception cref="NotSupportedException">The value has to be written at once.</exception>
    public virtual object Detach(object value) => throw new NotSupportedException();

    public abstract void Write(ValueWriter writer, object value);

    public abstract object Read(ref Utf8JsonReader json, ValueReader reader);

    /// <summary>What <see cref="ReadFlatPrefix"/> reads, if that is the whole text; otherwise null.</summary>
    public object? ReadFlat(ReadOnlySpan<byte> json) =>
        ReadFlatPrefix(json, out int length) is { } value && length == json.Length ? value : null;

    /// <summary>
    /// A shortcut for most commands and results: a scalar, or a plain object with exactly the members of this build, which are
    /// scalars or such records. It needs no <see cref="ValueReader"/>, and runs none of the application's code.
    /// </summary>
    /// <returns>What <see cref="Read"/> would return for the start of this text. Null, or an exception, leaves it to that method.</returns>
    public virtual object? ReadFlatPrefix(ReadOnlySpan<byte> json, out int length)
    {
        length = 0;
        return null;
    }
}
