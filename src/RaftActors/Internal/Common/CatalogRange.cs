namespace RaftActors.Internal.Common;

/// <summary>What the runtime knows of a catalog of RaftActors.Hosting.</summary>
/// <param name="Name">The catalog.</param>
/// <param name="First">The first stream id that it may assign.</param>
/// <param name="Last">The last one.</param>
/// <param name="DrainAsync">Starts draining a node, and returns how many replicas remain on it.</param>
internal sealed record CatalogRange(string Name, uint First, uint Last, Func<NodeId, CancellationToken, Task<int>> DrainAsync)
{
    public bool Contains(StreamId id) => id.Value >= First && id.Value <= Last;

    public override string ToString() => $"catalog {Name} assigns the ids {First} to {Last}";
}
