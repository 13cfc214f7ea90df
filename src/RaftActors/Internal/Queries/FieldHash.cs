using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Queries;

/// <summary>Hashes the application's objects by their fields, for comparisons within one process. Foreign classes all hash alike.</summary>
/// <param name="counts">Selects the fields.</param>
/// <param name="maxValues">It looks at no more values than this.</param>
internal sealed class FieldHash(Func<FieldInfo, bool> counts, int maxValues = int.MaxValue)
{
    private const int MaxDepth = 8;

    private readonly HashSet<object> _visited = new(ReferenceEqualityComparer.Instance);
    private int _values;

    /// <summary>False if it has left values out because there are too many.</summary>
    public bool IsComplete => _values <= maxValues;

    public static bool IsCollection(Type type) => type.IsArray || (type.IsAssignableTo(typeof(IEnumerable))
        && type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);

    /// <summary>The instance fields that the application has declared.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type type) => ReachableCode.WithBases(type).Where(ReachableCode.IsOfApplication)
        .SelectMany(static t => t.GetFields(ReachableCode.Declared & ~BindingFlags.Static));

    public ulong Of(object? value) => Of(value, MaxDepth);

    private static IEnumerable<object?> PairsOf(IDictionary map)
    {
        foreach (DictionaryEntry entry in map)
        {
            yield return (entry.Key, entry.Value);
        }
    }

    private ulong Of(object? value, int depth)
    {
        _values++;
        if (value is null || depth == 0)
        {
            return 0;
        }

        Type type = value.GetType();
        if (value is string or Enum || (type is { IsValueType: true, IsGenericType: false } && !ReachableCode.IsOfApplication(type)))
        {
            return Mix((ulong)value.GetHashCode());
        }

        (IEnumerable<object?> children, bool isOrdered) = value switch
        {
            _ when !type.IsValueType && !_visited.Add(value) => ([], false),
            ITuple tuple => (Enumerable.Range(0, tuple.Length).Select(i => tuple[i]), true),
            IDictionary map when IsCollection(type) => (PairsOf(map), false),
            IEnumerable items when IsCollection(type) => (items.Cast<object?>(), items is IList),
            _ => (FieldsOf(type).Where(counts).Select(field => field.GetValue(value)), true),
        };
        return children.TakeWhile(_ => IsComplete)
            .Aggregate(1UL, (hash, child) => (isOrdered ? Mix(hash) : hash) + Mix(1 + Of(child, depth - 1)));
    }
}
