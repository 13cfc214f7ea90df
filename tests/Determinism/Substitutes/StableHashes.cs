using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftActors.Determinism.Substitutes;

/// <summary>
/// The hash codes of concurrent and immutable collections, which enumerate in the order of those. The codes of strings, tuples and object
/// identities differ between processes. Keys that may contain such a code all get 0, and so keep an order of insertion.
/// </summary>
public static class StableHashes
{
    public static int Of<T>(ref T key) => By(EqualityComparer<T>.Default, key);

    public static int By<T>(IEqualityComparer<T> comparer, T key) => key switch
    {
        null => 0,
        _ when typeof(T).IsValueType => Number<T>.Is ? comparer.GetHashCode(key) : 0,
        string text when comparer is StringComparer or EqualityComparer<T> => IgnoringCase(text),

        // ConcurrentDictionary has its own, stable comparer of strings. Types and assemblies are keys of large caches.
        string or MemberInfo or Assembly => comparer.GetHashCode(key),
        _ => 0,
    };

    private static int IgnoringCase(string text)
    {
        int hash = 0;
        foreach (char letter in text)
        {
            hash = (hash * 31) + char.ToUpperInvariant(letter);
        }

        return hash;
    }

    // A number, or a struct around one.
    private static class Number<T>
    {
        public static readonly bool Is = typeof(T) == typeof(Guid) || (!RuntimeHelpers.IsReferenceOrContainsReferences<T>()
            && typeof(T).GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                is [{ FieldType.IsPrimitive: true }]);
    }
}
