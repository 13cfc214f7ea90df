using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using RaftActors.Internal.Values;
using static RaftActors.Hashing.SplitMix64;

namespace RaftActors.Internal.Members.FsmCaller.Inspection;

/// <summary>
/// Hashes the application's objects by their fields, for comparisons within one process. It calls none of their methods, so they may be
/// half changed. The framework's classes all hash alike, except for its <see cref="Containers"/>.
/// </summary>
/// <param name="counts">Selects the fields.</param>
/// <param name="ignored">Objects that it does not look into.</param>
internal sealed class FieldHash(Func<FieldInfo, bool> counts, params IEnumerable<object> ignored)
{
    // Objects below this depth are queued, so that a long chain cannot overflow the stack.
    private const int MaxDepth = 32;

    private readonly Dictionary<object, ulong> _hashes = ignored.Distinct(ReferenceEqualityComparer.Instance)
        .ToDictionary(static value => value!, static _ => 1UL, (IEqualityComparer<object>)ReferenceEqualityComparer.Instance);

    // Null for a type whose GetHashCode is that of its value.
    private readonly Dictionary<Type, FieldInfo[]?> _fields = [];
    private readonly Queue<object> _deep = new();

    // With cycles or queued objects, the hash of the structure depends on the order of a set. The sum of all plain values does not.
    private bool _dependsOnOrder;
    private ulong _sumOfValues;

    /// <summary>How many more values it may look at. Once this is negative, the hashes are incomplete.</summary>
    public long Room { get; set; } = long.MaxValue;

    /// <summary>The instance fields that the application has declared.</summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type type) =>
        InstanceFields.Of(type).Where(static field => ReachableCode.IsOfApplication(field.DeclaringType!));

    public ulong Of(object? value)
    {
        _sumOfValues = 0;
        ulong hash = Of(value, MaxDepth);
        while (_deep.TryDequeue(out object? next))
        {
            _dependsOnOrder = true;
            Of(next, MaxDepth);
        }

        return _dependsOnOrder ? _sumOfValues : hash;
    }

    private static bool IsPlainValue(Type type) => type == typeof(string) || type.IsEnum
        || (type is { IsValueType: true, IsGenericType: false } && type.IsAssignableTo(typeof(IComparable))
            && !ReachableCode.IsOfApplication(type));

    private ulong Of(object? value, int depth)
    {
        if (--Room < 0 || value is null)
        {
            return 0;
        }

        Type type = value.GetType();
        if (!_fields.TryGetValue(type, out FieldInfo[]? fields))
        {
            _fields[type] = fields = IsPlainValue(type) ? null : [.. FieldsOf(type).Where(counts)];
        }

        if (fields is null)
        {
            return OfPlainValue(value.GetHashCode());
        }

        if (depth == 0)
        {
            _deep.Enqueue(value);
            return 0;
        }

        // An object that refers to itself finds the zero.
        if (!type.IsValueType && !_hashes.TryAdd(value, 0))
        {
            _dependsOnOrder |= _hashes[value] == 0;
            return _hashes[value];
        }

        ulong hash = OfContent(value, depth - 1);
        foreach (FieldInfo field in fields)
        {
            hash = Mix(hash) + Of(field.GetValue(value), depth - 1);
        }

        return type.IsValueType ? hash : _hashes[value] = hash;
    }

    private ulong OfPlainValue(int code)
    {
        ulong hash = Mix(1 + (ulong)(uint)code);
        _sumOfValues += hash;
        return hash;
    }

    private ulong OfContent(object value, int depth)
    {
        ulong hash = 1;
        switch (value as ITuple ?? Containers.ContentOf(value))
        {
            case var content when !ReferenceEquals(content, value):
                return hash + Of(content, depth);
            case byte[] bytes:
                HashCode code = default;
                code.AddBytes(bytes);
                return OfPlainValue(code.ToHashCode());
            case ITuple tuple:
                for (int i = 0; i < tuple.Length; i++)
                {
                    hash = Mix(hash) + Of(tuple[i], depth);
                }

                break;
            case IDictionary map:
                for (IDictionaryEnumerator entry = map.GetEnumerator(); Room >= 0 && entry.MoveNext();)
                {
                    hash += Mix(Mix(Of(entry.Key, depth)) + Of(entry.Value, depth));
                }

                break;
            case IEnumerable items:
                bool isOrdered = items is IList;
                for (IEnumerator item = items.GetEnumerator(); Room >= 0 && item.MoveNext();)
                {
                    hash = (isOrdered ? Mix(hash) : hash) + Mix(1 + Of(item.Current, depth));
                }

                break;
        }

        return hash;
    }
}
