using System.Text;

namespace RaftActors.Internal.Values;

/// <summary>
/// What a digest has depended on that is neither content nor in the schema: where order did not count, and the members of unlisted types.
/// Two builds may digest the same state differently unless this is equal. One thread at a time.
/// </summary>
internal sealed class DigestLayout
{
    private readonly HashSet<(Type? Owner, string? Member, Type Item)> _unordered = [];
    private readonly HashSet<Type> _undeclared = [];

    public void AddUnordered(SequenceOrder.Place place, Shape item) => _unordered.Add((place.Owner, place.Member, item.Type));

    /// <summary>A value has another type than its declaration.</summary>
    public void AddUndeclared(Shape shape) => _undeclared.Add(shape.Type);

    public ulong Under(BuildSchema schema)
    {
        IEnumerable<string> places =
            from place in _unordered
            select $"{place.Owner?.Name}.{place.Member}[{TypeNames.Display(place.Item)}]";
        IEnumerable<string> members =
            from met in _undeclared.Where(type => !schema.Lists(type))
            from shape in ShapeAnalysis.Reachable(met, withSubtypes: false).Select(reached => reached.Shape)
            where !shape.Type.IsArray && !ApplicationTypes.IsFramework(shape.Type.Assembly)
                && !schema.Lists(ShapeAnalysis.Definition(shape.Type))
            from part in shape.Parts.Select(part => $"{part.Name}:{TypeNames.Display(part.Type)}").Append(string.Empty)
            select $"{shape.Type.Name}.{part}";
        IEnumerable<string> lines = places.Concat(members).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal);
        return ValueDigest.OfBytes(Encoding.UTF8.GetBytes(string.Join('\n', lines)));
    }
}
