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

    /// <summary>The declared types inside this one, with the name of the member that declares each.</summary>
    public virtual IEnumerable<(string? Name, Type Type)> Parts => [];

    /// <summary>The shape of a type. That of a nullable or a hidden framework type is the shape of the type it stands for.</summary>
    public static Shape Of(Type type) => Known.GetOrAdd(type, ShapeAnalysis.Analyse);

    public abstract void Write(ValueWriter writer, object value);

    public abstract object Read(ref Utf8JsonReader json, ValueReader reader);
}
