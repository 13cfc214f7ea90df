namespace RaftActors.Internal.Members;

/// <summary>A catalog, with the range of ids that it assigns.</summary>
internal sealed record CatalogKey(string Name, uint First, uint Last)
{
    /// <summary>The size of a catalog's range of stream ids.</summary>
    public const uint IdCount = 1 << 24;

    public static CatalogKey Of(string name, uint first) => new(name, first, first + (IdCount - 1));

    public bool Contains(StreamId id) => id.Value >= First && id.Value <= Last;

    public bool Owns(StreamId id, string? name) => Contains(id) && name?.StartsWith($"{Name}/", StringComparison.Ordinal) == true;

    public override string ToString() => $"catalog {Name} assigns the ids {First} to {Last}";
}
