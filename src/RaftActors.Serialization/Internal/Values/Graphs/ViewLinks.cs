using System.Collections;
using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Runtime.InteropServices;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>While a state is written or copied: finds the dictionary of each <c>Keys</c> and <c>Values</c>, if it has that too.</summary>
/// <remarks>
/// The view is written as the list that it shows. Its <see cref="Tags.Static"/> is
/// <c>#keys</c> or <c>#values</c>, followed by the <see cref="Tags.Id"/> of the dictionary. <see cref="ViewOwners"/> reads that.
/// The only public way from a view to its dictionary is that they have the same <see cref="ICollection.SyncRoot"/>.
/// </remarks>
internal sealed class ViewLinks
{
    public const string Keys = "#keys";
    public const string Values = "#values";

    private static readonly Type[] Owners =
        [typeof(Dictionary<,>), typeof(SortedDictionary<,>), typeof(SortedList<,>), typeof(OrderedDictionary<,>)];

    private static readonly ConcurrentDictionary<Type, string?> Kinds = new();

    // For each view that was met; null until its dictionary is found.
    private readonly Dictionary<object, object?> _byRoot = new(ReferenceEqualityComparer.Instance);

    /// <summary>Those that were found.</summary>
    public IEnumerable<object> Dictionaries => _byRoot.Values.OfType<object>();

    /// <summary>Null unless the type is such a view.</summary>
    public static string? KindOf(Type type) => Kinds.GetOrAdd(type, static type =>
        type.DeclaringType is not { } outer || !type.IsAssignableTo(typeof(ICollection))
            || (!Owners.Contains(outer) && outer != typeof(ReadOnlyDictionary<,>)) ? null
        : type.Name.StartsWith("Key", StringComparison.Ordinal) ? Keys
        : Values);

    public static bool IsOwner(object value) => value is IDictionary
        && Shape.OfInstance(value.GetType()) is var shape
        && Owners.Contains(ShapeAnalysis.Definition(((shape as ObjectShape)?.Collection ?? shape).Type));

    public static ICollection ViewOf(IDictionary owner, string kind) => kind == Keys ? owner.Keys : owner.Values;

    /// <summary>Notes a view. Returns its dictionary, once <see cref="Resolve"/> has found that.</summary>
    public object? Meet(object view) => CollectionsMarshal.GetValueRefOrAddDefault(_byRoot, ((ICollection)view).SyncRoot, out _);

    public bool IsLinked(object sequence) => KindOf(sequence.GetType()) is not null && Meet(sequence) is not null;

    /// <summary>Finds the dictionaries of the views among all instances of the value.</summary>
    public void Resolve(IEnumerable<object> instances)
    {
        foreach (ICollection owner in _byRoot.Count == 0 ? [] : instances.Where(IsOwner).Cast<ICollection>())
        {
            if (_byRoot.ContainsKey(owner.SyncRoot))
            {
                _byRoot[owner.SyncRoot] = owner;
            }
        }
    }
}
