using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json.Nodes;

namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// Tells whether encoding a value certainly runs none of the application's code: no lazy sequence, serialization callback or converter.
/// Most types are decided once, by their declarations; otherwise only the open members of the value are looked at. Thread-safe.
/// </summary>
/// <param name="callsProperties">The serializer is not ours, and may call any property that the application has written.</param>
internal sealed class PlainData(bool callsProperties)
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // Small values are walked without remembering their instances.
    private const int UntrackedVisits = 32;
    private const int MaxDepth = 64;

    // Told apart by reference.
    private static readonly Plan Plain = new([], null);
    private static readonly Plan Unknown = new([], null);

    private readonly ConcurrentDictionary<Type, Plan> _plans = new();

    /// <summary>For <see cref="ValueFormat"/>.</summary>
    public static PlainData ByFields { get; } = new(callsProperties: false);

    /// <summary>For <see cref="AkkaFormat"/>.</summary>
    public static PlainData ByProperties { get; } = new(callsProperties: true);

    /// <summary>True if every value that can be declared with this type is plain.</summary>
    public bool CoversAll(Type declared) => CoversAll(declared, []);

    public bool Covers(object? value)
    {
        Visits visits = default;
        try
        {
            return Covers(value, 0, ref visits);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Encoding meets the same failure, and reports it.
            return false;
        }
    }

    // Collection expressions, Keys and Values have no type that a program could name, but they hold their items already.
    private static bool IsFilledView(Type type) => type.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal)
        || (type.DeclaringType is { } owner && CollectionShapes.Types.Contains(owner) && type.IsAssignableTo(typeof(ICollection)));

    private static bool HasPropertyCode(Type type) => type.IsAssignableTo(typeof(IEnumerable)) || type.IsAssignableTo(typeof(ISerializable))
        || type.GetProperties(Own).Any(p => p.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false)
        || type.GetMembers(Own).Append(type).Any(m =>
            m.Name.StartsWith("ShouldSerialize", StringComparison.Ordinal) || m.IsDefined(typeof(Newtonsoft.Json.JsonConverterAttribute)));

    private bool Covers(object? value, int depth, ref Visits visits)
    {
        Plan plan = value is null ? Plain : _plans.GetOrAdd(value.GetType(), static (type, self) => self.PlanFor(type), this);
        if (plan is { Fields: [], Items: null } || depth > MaxDepth)
        {
            return ReferenceEquals(plan, Plain);
        }

        if (!visits.IsNew(value!))
        {
            return true;
        }

        foreach (FieldInfo field in plan.Fields)
        {
            if (!Covers(field.GetValue(value), depth + 1, ref visits))
            {
                return false;
            }
        }

        if (plan.Items?.Invoke(value!) is not { } items)
        {
            return true;
        }

        foreach (object? item in items)
        {
            if (!Covers(item, depth + 1, ref visits))
            {
                return false;
            }
        }

        return true;
    }

    private Plan PlanFor(Type type)
    {
        Shape shape = Shape.OfInstance(type);
        return !IsInert(type, shape) ? Unknown
            : shape.Parts.All(p => CoversAll(p.Type)) ? Plain
            : shape switch
            {
                ObjectShape fields => new([.. fields.Members.Select(m => m.Field).Where(f => !CoversAll(f.FieldType))], null),
                CollectionShape collection => new([], collection.Items),
                _ => new([], static array => (IEnumerable)array),
            };
    }

    private bool CoversAll(Type declared, HashSet<Type> seen)
    {
        // A generic type can expand without end.
        const int MaxTypes = 200;
        declared = Nullable.GetUnderlyingType(declared) ?? declared;
        if (!seen.Add(declared))
        {
            return true;
        }

        Shape shape = Shape.OfInstance(declared);
        return declared.IsSealed && seen.Count < MaxTypes && IsInert(declared, shape) && shape.Parts.All(p => CoversAll(p.Type, seen));
    }

    /// <summary>Whether writing an instance of exactly this type runs no application code, apart from what its parts run.</summary>
    private bool IsInert(Type type, Shape shape) => shape switch
    {
        EnumShape or ArrayShape => true,
        CollectionShape => (shape.Type.IsAssignableFrom(type) && ApplicationTypes.IsFramework(type.Assembly)) || IsFilledView(type),
        ObjectShape fields => fields.Collection is null && !HasCode(type) && !(callsProperties && fields.HasIgnored)
            && fields.Members.All(m => m.Shape is not JsonNetShape),

        // A JsonValue can wrap any object, whose properties are read when it is written.
        _ => Scalars.Find(type) is not null && !type.IsAssignableTo(typeof(JsonNode)),
    };

    private bool HasCode(Type? type) => type is not null && !ApplicationTypes.IsFramework(type.Assembly)
        && (type.GetMethods(Own).Any(m => m.IsDefined(typeof(OnSerializingAttribute)) || m.IsDefined(typeof(OnSerializedAttribute)))
            || (callsProperties && HasPropertyCode(type))
            || HasCode(type.BaseType));

    /// <summary>The fields or items of an instance that have to be looked at.</summary>
    private sealed record Plan(FieldInfo[] Fields, Func<object, IEnumerable?>? Items);

    private struct Visits
    {
        private int _count;
        private HashSet<object>? _seen;

        public bool IsNew(object value) => ++_count <= UntrackedVisits || (_seen ??= new(ReferenceEqualityComparer.Instance)).Add(value);
    }
}
