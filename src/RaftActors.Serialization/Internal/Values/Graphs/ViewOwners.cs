using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Values.Graphs;

/// <summary>While a state is read: gets each view of <see cref="ViewLinks"/> from its dictionary.</summary>
/// <remarks>
/// A view may precede its dictionary, whose type is known only when it is reached. The value is then read a second time, with a blank
/// instance of that type for the view, which later takes the dictionary's place.
/// </remarks>
internal sealed class ViewOwners
{
    private readonly HashSet<int> _awaited = [];
    private readonly Dictionary<int, object> _blanks = [];

    public static bool IsLink(string name) =>
        name.StartsWith(ViewLinks.Keys, StringComparison.Ordinal) || name.StartsWith(ViewLinks.Values, StringComparison.Ordinal);

    /// <summary>Null if the dictionary has not been read: it comes later, or belongs to a member that was removed.</summary>
    public object? ViewOf(string link, Dictionary<int, object>? shared)
    {
        string kind = link.StartsWith(ViewLinks.Keys, StringComparison.Ordinal) ? ViewLinks.Keys : ViewLinks.Values;
        int id = int.Parse(link.AsSpan(kind.Length), CultureInfo.InvariantCulture);
        if ((shared?.GetValueOrDefault(id) ?? _blanks.GetValueOrDefault(id)) is IDictionary owner && ViewLinks.IsOwner(owner))
        {
            return ViewLinks.ViewOf(owner, kind);
        }

        _awaited.Add(id);
        return null;
    }

    /// <summary>After the first reading. Null unless a second one would link more views.</summary>
    public ViewOwners? ForSecondReading(Dictionary<int, object>? shared)
    {
        ViewOwners next = new();
        foreach (int id in _blanks.Count == 0 ? _awaited : [])
        {
            if (shared?.GetValueOrDefault(id) is { } owner && ViewLinks.IsOwner(owner))
            {
                next._blanks[id] = RuntimeHelpers.GetUninitializedObject(owner.GetType());
            }
        }

        return next._blanks.Count == 0 ? null : next;
    }

    /// <summary>The instance to fill for this id, in the same condition as the one that the reader has just created.</summary>
    public object InPlaceOf(object created, int id) =>
        !_blanks.TryGetValue(id, out object? blank) || ReferenceEquals(blank, created) ? created
        : Shape.OfInstance(created.GetType()) is CollectionShape shape ? shape.Copy(created, blank)
        : blank;
}
