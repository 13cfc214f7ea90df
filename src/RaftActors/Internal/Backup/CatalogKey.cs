namespace RaftActors.Internal.Backup;

/// <summary>A catalog, with the range of ids that it assigns.</summary>
internal sealed record CatalogKey(string Name, uint First, uint Last)
{
    public bool Owns(StreamId id, string? name) =>
        id.Value >= First && id.Value <= Last && name?.StartsWith($"{Name}/", StringComparison.Ordinal) == true;
}
