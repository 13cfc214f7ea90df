using RaftActors.Internal.Host;

namespace RaftActors;

// What the liveness check of RaftActors.Hosting reads.
public sealed partial class RaftStreams
{
    internal Liveness Liveness { get; } = new();
}
