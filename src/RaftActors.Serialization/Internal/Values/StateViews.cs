using System.Collections;
using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace RaftActors.Internal.Values;

/// <summary>Finds the values of a state that show other data, and follow its changes.</summary>
internal static class StateViews
{
    /// <summary>The members that hold a view in the original, and only a copy of its items in the restored state.</summary>
    public static IEnumerable<string> Lost(object original, object restored) => In(original).Except(In(restored), StringComparer.Ordinal);

    private static IEnumerable<string> In(object state)
    {
        List<string> views = [];
        List<Slice> slices = [];
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance);
        Stack<(object? Value, string Member)> open = new([(state, "The state")]);
        while (open.TryPop(out (object? Value, string Member) next))
        {
            if (next.Value is not { } value || (value is not ValueType && !seen.Add(value)))
            {
                continue;
            }

            Shape shape = Shape.OfInstance(value.GetType());
            if (Describe(value, shape) is { } view)
            {
                views.Add($"{next.Member} holds {view}");
            }
            else if (SliceOf(value, next.Member) is { } slice)
            {
                slices.Add(slice);
            }
            else
            {
                foreach ((object?, string) part in PartsOf(value, shape, next.Member))
                {
                    open.Push(part);
                }
            }
        }

        return views.Concat(
            from slice in slices
            group slice by slice.Array into ofArray
            from slice in ofArray
            where seen.Contains(ofArray.Key) || (slice.IsWritable && ofArray.Any(slice.Overlaps))
            select $"{slice.Member} holds a slice of an array that the state also reaches otherwise");
    }

    // Collection expressions and the views of immutable collections cannot change. Nor can a range of numbers.
    private static string? Describe(object value, Shape shape) =>
        shape is not CollectionShape || value.GetType() == shape.Type || shape.Type.Assembly == typeof(ImmutableList).Assembly
            || value.GetType().Assembly == typeof(ImmutableList).Assembly ? null
        : ViewLinks.KindOf(value.GetType()) is not null ? "the Keys or Values of a dictionary that is not saved with it"
        : ShapeAnalysis.Definition(shape.Type) == typeof(SortedSet<>) ? "the result of GetViewBetween"
        : value is IList || value.GetType().Name.StartsWith("Range", StringComparison.Ordinal) ? null
        : "a LINQ query, an iterator or another lazy sequence";

    private static IEnumerable<(object? Value, string Member)> PartsOf(object value, Shape shape, string member)
    {
        CollectionShape? collection = shape as CollectionShape ?? (shape as ObjectShape)?.Collection;
        IEnumerable items = (shape is ArrayShape ? (Array)value : collection?.Items(value)) ?? Array.Empty<object>();
        return items.Cast<object?>().Select(item => (item, member)).Concat(
            from stored in (shape as ObjectShape)?.Members ?? []
            let isOwn = !ApplicationTypes.IsFramework(shape.Type.Assembly)
            select (stored.Field.GetValue(value), isOwn ? $"{TypeNames.Display(shape.Type)}.{stored.Name}" : member));
    }

    private static Slice? SliceOf(object value, string member) => ShapeAnalysis.Definition(value.GetType()) is var definition
        && (definition == typeof(ArraySegment<>) || definition == typeof(Memory<>) || definition == typeof(ReadOnlyMemory<>))
            ? (Slice?)typeof(Slice).GetMethod(nameof(Slice.Of))!.MakeGenericMethod(value.GetType().GenericTypeArguments)
                .Invoke(null, [value, member])
            : null;

    private sealed record Slice(string Member, Array Array, int Start, int End, bool IsWritable)
    {
        public static Slice? Of<T>(object value, string member)
        {
            ReadOnlyMemory<T> memory = value switch { ArraySegment<T> part => part, Memory<T> part => part, _ => (ReadOnlyMemory<T>)value };
            return MemoryMarshal.TryGetArray(memory, out ArraySegment<T> segment) && segment.Count > 0
                ? new(member, segment.Array!, segment.Offset, segment.Offset + segment.Count, value is not ReadOnlyMemory<T>)
                : null;
        }

        public bool Overlaps(Slice other) => !ReferenceEquals(this, other) && Start < other.End && other.Start < End;
    }
}
