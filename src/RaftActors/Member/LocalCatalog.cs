using RaftActors.Features.Versions;

namespace RaftActors.Internal.Members;

/// <summary>
/// All that a running node knows about a catalog, even if it holds none of its replicas. RaftActors.Hosting registers it before the
/// catalog's stream starts. The functions are thread-safe.
/// </summary>
/// <param name="Key">Its name and range of ids.</param>
/// <param name="Build">This node's build of the tenants' state machine.</param>
/// <param name="WhyNotReady">Null once this node has started its replicas.</param>
/// <param name="IsDrained">True for a node that holds no replica and will get none.</param>
/// <param name="BeginDrain">Starts draining a node unless that has been done, and returns how many replicas remain on it.</param>
internal sealed record LocalCatalog(
    CatalogKey Key, Build Build, Func<string?> WhyNotReady, Func<NodeId, bool> IsDrained, Func<NodeId, Task<int>> BeginDrain)
{
    /// <summary>Its streams keep their state on disk.</summary>
    public bool IsOnDisk { get; init; }

    /// <summary>False once this node knows that a stream is deleted, or placed on other nodes.</summary>
    public Func<StreamId, bool> MayHold { get; init; } = static _ => true;

    /// <summary>Why this node cannot run the streams of a finalized build, whatever its version; null if it can.</summary>
    public Func<Build, string?> WhyUnfit { get; init; } = static _ => null;

    /// <summary>The durable readers of a stream that this node leads: how far each is, and its last failure or empty.</summary>
    public Func<RaftStream, (string Name, long Position, string Failure)[]> ReadersOf { get; init; } = static _ => [];
}
