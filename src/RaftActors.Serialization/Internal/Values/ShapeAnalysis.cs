using System.Collections.ObjectModel;
using System.Drawing;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values;

/// <summary>Decides how a type is stored, or why it cannot be.</summary>
internal static class ShapeAnalysis
{
    /// <summary>Framework types that are plain data, stored by their fields. A frozen sample guards the names of those fields.</summary>
    public static IReadOnlySet<Type> PlainTypes { get; } = new HashSet<Type>
    {
        typeof(object), typeof(KeyValuePair<,>), typeof(EventArgs),
        typeof(ValueTuple), typeof(ValueTuple<>), typeof(ValueTuple<,>), typeof(ValueTuple<,,>), typeof(ValueTuple<,,,>),
        typeof(ValueTuple<,,,,>), typeof(ValueTuple<,,,,,>), typeof(ValueTuple<,,,,,,>), typeof(ValueTuple<,,,,,,,>),
        typeof(Tuple<>), typeof(Tuple<,>), typeof(Tuple<,,>), typeof(Tuple<,,,>),
        typeof(Tuple<,,,,>), typeof(Tuple<,,,,,>), typeof(Tuple<,,,,,,>), typeof(Tuple<,,,,,,,>),
        typeof(Collection<>), typeof(KeyedCollection<,>), typeof(ReadOnlyCollection<>), typeof(ReadOnlyDictionary<,>),
        typeof(ReadOnlySet<>), typeof(Complex), typeof(Vector2), typeof(Vector3), typeof(Vector4), typeof(Quaternion),
        typeof(Index), typeof(Range), typeof(Point), typeof(PointF), typeof(Size), typeof(SizeF), typeof(Rectangle), typeof(RectangleF),
        typeof(Color), typeof(Akka.Done), typeof(Akka.NotUsed), typeof(Akka.Util.Option<>),
        typeof(Matrix3x2), typeof(Matrix4x4), typeof(Plane),
    };

    public static Type Definition(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;

    public static Type? ArgumentOf(Type type, Type genericInterface) =>
        type.GetInterfaces().FirstOrDefault(i => Definition(i) == genericInterface)?.GenericTypeArguments[0];

    public static Shape Analyse(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return Shape.Of(underlying);
        }

        if (type.IsPointer || type.IsFunctionPointer || type.IsByRefLike || type.IsAssignableTo(typeof(Delegate)))
        {
            return new RefusedShape(type, "refers to code or memory of this process; store the data that it stands for");
        }

        if (type.IsEnum)
        {
            return new EnumShape(type);
        }

        if ((Scalars.Find(type) ?? (type.IsArray ? new ArrayShape(type) : (Shape?)CollectionShapes.Find(type))) is { } known)
        {
            return known;
        }

        if ((DefaultComparerShape.Find(type) ?? Surrogates.Find(type)) is { } special)
        {
            return special;
        }

        if (Definition(type) == typeof(LinkedListNode<>))
        {
            return (Shape)Activator.CreateInstance(typeof(ListNodeShape<>).MakeGenericType(type.GenericTypeArguments))!;
        }

        if (type.IsInterface)
        {
            return type.Namespace is "System.Linq" ? new RefusedShape(type, Advice(type)) : new AbstractShape(type);
        }

        if (IsView(type) && ArgumentOf(type, typeof(IEnumerable<>)) is { } item)
        {
            return Shape.Of(typeof(List<>).MakeGenericType(item));
        }

        if (WhyNotByFields(type) is { } why)
        {
            return JsonNetShape.Find(type, type) ?? (Shape)new RefusedShape(type, why);
        }

        return type.IsAbstract
            ? new AbstractShape(type)
            : JsonNetShape.FindForUnstorableFields(type) ?? (Shape)new ObjectShape(type);
    }

    /// <summary>Every shape that the declarations of a type lead to, with the path of members to it.</summary>
    public static IEnumerable<(string Path, Shape Shape)> Reachable(
        Type root, bool withSubtypes = false, Func<StoredMember, bool>? through = null)
    {
        // A generic type can expand without end: Node<T> with a member of type Node<List<T>>.
        const int MaxTypes = 2000;
        HashSet<Type> seen = [];
        Queue<(string Path, Type Type)> open = new([(TypeNames.Display(root), root)]);
        while (seen.Count < MaxTypes && open.TryDequeue(out (string Path, Type Type) next))
        {
            if (!seen.Add(next.Type))
            {
                continue;
            }

            Shape shape = Shape.Of(next.Type);
            yield return (next.Path, shape);
            foreach ((string? name, Type part) in (through is null ? null : (shape as ObjectShape)?.PartsThrough(through)) ?? shape.Parts)
            {
                open.Enqueue((name is null ? next.Path : $"{next.Path}.{name}", part));
            }

            foreach (Type subtype in withSubtypes ? ApplicationTypes.SubtypesOf(next.Type) : [])
            {
                open.Enqueue((TypeNames.Display(subtype), subtype));
            }
        }
    }

    public static (string Path, RefusedShape Shape)? FirstRefusal(Type root) =>
        Reachable(root).FirstOrDefault(r => r.Shape is RefusedShape) is (string path, RefusedShape refused) ? (path, refused) : null;

    /// <summary>The stored members of a class or struct; none for any other type.</summary>
    public static IEnumerable<(string Name, FieldInfo Field)> FieldsOf(Type type) =>
        ((Shape.OfInstance(type) as ObjectShape)?.Members ?? []).Select(static member => (member.Name, member.Field));

    // A sequence without a type that a program could name or create: a LINQ query, an iterator, Keys, a collection expression.
    private static bool IsView(Type type) =>
        (type.Name.StartsWith('<') || (ApplicationTypes.IsFramework(type.Assembly) && !Definition(type).IsPublic))
        && !type.GetInterfaces().Select(Definition).Any(i =>
            i == typeof(IGrouping<,>) || i == typeof(ILookup<,>) || i == typeof(IDictionary<,>) || i == typeof(ISet<>));

    private static string? WhyNotByFields(Type type)
    {
        const BindingFlags Own = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public | BindingFlags.DeclaredOnly;
        for (Type level = type; level != typeof(object) && level != typeof(ValueType); level = level.BaseType!)
        {
            if (level != type && CollectionShapes.Find(level) is { IsMutable: true })
            {
                break;
            }

            if (ApplicationTypes.IsFramework(level.Assembly) && !PlainTypes.Contains(Definition(level))
                && (level == type || level.GetFields(Own).Length > 0))
            {
                return Advice(type);
            }

            if (level.GetMethod("Finalize", Own, []) is not null)
            {
                return "has a finalizer, so it owns a resource of this process";
            }

            if (level.IsDefined(typeof(InlineArrayAttribute)) || level.IsDefined(typeof(UnsafeValueTypeAttribute)))
            {
                return "is an inline buffer; use an array";
            }

            if (level.GetMethod(nameof(GetHashCode), Own, []) is not null && level.GetFields(Own).FirstOrDefault(IsHashCache) is { } cache)
            {
                return $"appears to cache its hash code in '{cache.Name}', which differs between processes; rename it if it is data";
            }
        }

        return null;
    }

    private static bool IsHashCache(FieldInfo field) =>
        field.IsPrivate && (field.FieldType == typeof(int) || field.FieldType == typeof(int?))
        && !field.IsDefined(typeof(NonSerializedAttribute))
        && field.Name.TrimStart('_') is "hash" or "hashCode" or "cachedHash" or "cachedHashCode";

    private static string Advice(Type type) => type switch
    {
        _ when type.IsAssignableTo(typeof(Random)) => "has hidden state; put random values into the command",
        _ when type.IsAssignableTo(typeof(Exception)) => "is an exception; store its message, or throw CommandRejectedException",
        _ when (ArgumentOf(type, typeof(IComparer<>)) ?? ArgumentOf(type, typeof(IEqualityComparer<>))) is not null =>
            DefaultComparerShape.WhyNotOthers,
        _ when Definition(type) == typeof(IOrderedEnumerable<>) => "cannot be recreated for ThenBy; declare it as IEnumerable<T>",
        _ when type.IsAssignableTo(typeof(System.Collections.IEnumerable)) => "is not a supported collection; use a list or a dictionary",
        _ => "is, or derives from, a framework type that is not plain data",
    };
}
