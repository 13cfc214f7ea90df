using System.Collections.Immutable;
using RaftActors.Administration;
using RaftActors.Internal.Backup;

namespace RaftActors;

// What the catalogs of RaftActors.Hosting add to a node: ranges of stream ids, and operator requests.
public sealed partial class RaftStreams
{
    private ImmutableArray<CatalogKey> _catalogs = [];
    private ImmutableArray<Func<string[], Task<AdminReply?>>> _addedRequests = [];

    internal ImmutableArray<CatalogKey> Catalogs => _catalogs;

    internal ImmutableArray<Func<string[], Task<AdminReply?>>> AddedRequests => _addedRequests;

    /// <param name="answer">Gets the words of a request, and returns null if it does not know it.</param>
    internal void AddOperatorRequests(Func<string[], Task<AdminReply?>> answer) =>
        ImmutableInterlocked.Update(ref _addedRequests, others => others.Add(answer));

    /// <exception cref="RaftConfigurationException">A stream or another catalog has an id in the range.</exception>
    internal void Reserve(CatalogKey range)
    {
        ImmutableInterlocked.Update(ref _catalogs, others =>
            others.FirstOrDefault(other => other.First <= range.Last && range.First <= other.Last) is { } overlapping
                ? throw new RaftConfigurationException(
                    $"FirstId of catalog {range.Name}", null, $"{range}, and {overlapping}. Give the newer catalog another FirstId")
                : others.Add(range));

        // Streams of the HOCON configuration may still be starting.
        foreach (StreamId id in Settings.Streams.Select(s => s.Id).Union(Streams).Where(range.Contains))
        {
            CheckRange(id, TryGetStream(id, out RaftStream? running) ? running.Definition.Label : id.ToString(), null);
        }
    }

    private void CheckRange(StreamId id, string label, string? catalog)
    {
        if (_catalogs.FirstOrDefault(range => range.Contains(id)) is { } owner && owner.Name != catalog)
        {
            throw new RaftConfigurationException(
                $"Id of stream {label}",
                id.ToString(),
                $"{owner}. If the stream is new, give it another name or Id. If the catalog is new, give it another FirstId");
        }
    }
}
