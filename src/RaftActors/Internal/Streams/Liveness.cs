using System.Collections.Concurrent;

namespace RaftActors.Internal.Streams;

/// <summary>The faults of a node that only a restart cures. The supervisor writes, and any thread may read.</summary>
internal sealed class Liveness
{
    private readonly ConcurrentDictionary<(StreamId Stream, NodeId Member), string> _faults = new();
    private volatile bool _hasEnded;

    /// <summary>One sentence for each; empty while the node is live.</summary>
    public IReadOnlyList<string> Faults =>
        _hasEnded ? ["the actor of all streams has ended"] : [.. _faults.Values.Order(StringComparer.Ordinal)];

    public void Fail(StreamLink link, string reason) => _faults[(link.Id, link.Self)] = $"stream {link.Definition.Label}: {reason}";

    /// <summary>The member was stopped or started again on purpose.</summary>
    public void Forget(StreamLink link) => _faults.TryRemove((link.Id, link.Self), out _);

    public void End() => _hasEnded = true;
}
