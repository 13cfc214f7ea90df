namespace RaftActors.Internal.Values.Shapes;

/// <summary>
/// A sorted collection of strings without a comparer follows the culture of the process. Where the reader's culture would reorder or
/// merge the keys of a request or reply, the collection gets a comparer that keeps them.
/// </summary>
internal static class StringOrder
{
    private static readonly IComparer<string?>[] OnEveryMachine =
        [StringComparer.InvariantCulture, StringComparer.Ordinal, StringComparer.OrdinalIgnoreCase];

    /// <summary>A comparer that every machine has, and by which the keys ascend; null if there is none.</summary>
    /// <param name="items">Keys, or alternating keys and values.</param>
    /// <param name="columns">1 or 2, accordingly.</param>
    public static IComparer<string?>? Portable(List<object?> items, int columns) =>
        Array.Find(OnEveryMachine, comparer => Ascend(items, columns, comparer));

    /// <summary>Null if the default comparer keeps the order, or if no other does.</summary>
    public static IComparer<string?>? Replacement(List<object?> items, int columns) =>
        Ascend(items, columns, Comparer<string?>.Default) ? null : Portable(items, columns);

    private static bool Ascend(List<object?> items, int columns, IComparer<string?> comparer)
    {
        for (int i = columns; i < items.Count; i += columns)
        {
            if (comparer.Compare((string?)items[i - columns], (string?)items[i]) >= 0)
            {
                return false;
            }
        }

        return true;
    }
}
