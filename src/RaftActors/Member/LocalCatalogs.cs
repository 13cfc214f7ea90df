using System.Collections.Immutable;

namespace RaftActors.Internal.Members;

/// <summary>The catalogs of this node. It keeps their ranges of ids apart from each other and from other streams. Thread-safe.</summary>
internal sealed class LocalCatalogs
{
    private ImmutableArray<LocalCatalog> _all = [];

    public ImmutableArray<LocalCatalog> All => _all;

    public ImmutableArray<CatalogKey> Keys => [.. _all.Select(catalog => catalog.Key)];

    public LocalCatalog? Named(string? name) => _all.FirstOrDefault(catalog => catalog.Key.Name == name);

    public CatalogKey? OwnerOf(StreamId id) => _all.FirstOrDefault(catalog => catalog.Key.Contains(id))?.Key;

    /// <exception cref="RaftConfigurationException">Another catalog has an id in its range.</exception>
    public void Add(LocalCatalog catalog)
    {
        CatalogKey range = catalog.Key;
        ImmutableInterlocked.Update(ref _all, others =>
            others.Select(other => other.Key).FirstOrDefault(other => other.First <= range.Last && range.First <= other.Last) is { } overlap
                ? throw new RaftConfigurationException(
                    $"FirstId of catalog {range.Name}", null, $"{range}, and {overlap}. Give the newer catalog another FirstId")
                : others.Add(catalog));
    }

    /// <param name="id">A stream's id.</param>
    /// <param name="label">Its name in messages.</param>
    /// <param name="placedBy">The catalog that starts it; null for a declared stream.</param>
    /// <exception cref="RaftConfigurationException">The id belongs to another catalog.</exception>
    public void CheckRange(StreamId id, string label, string? placedBy)
    {
        if (OwnerOf(id) is { } owner && owner.Name != placedBy)
        {
            throw new RaftConfigurationException(
                $"Id of stream {label}",
                id.ToString(),
                $"{owner}. If the stream is new, give it another name or Id. If the catalog is new, give it another FirstId");
        }
    }
}
