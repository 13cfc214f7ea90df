using System.Collections.Concurrent;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Host;

/// <summary>The faults of a node that only a restart cures. The supervisor writes, and any thread may read.</summary>
internal sealed class Liveness
{
    private readonly ConcurrentDictionary<(StreamId Stream, NodeId Member), string> _faults = new();
    private volatile bool _hasEnded;

    /// <summary>One sentence for each; empty while the node is live.</summary>
    public IReadOnlyList<string> Faults =>
        _hasEnded ? ["the supervisor of all streams has terminated"] : [.. _faults.Values.Order(StringComparer.Ordinal)];

    public void Fail(StreamContext member, string reason) =>
        _faults[(member.Id, member.Self)] = $"stream {member.Definition.Label}: {reason}";

    /// <summary>The member was stopped or started again on purpose.</summary>
    public void Forget(StreamContext member) => _faults.TryRemove((member.Id, member.Self), out _);

    public void End() => _hasEnded = true;
}
