using System.Globalization;

namespace RaftActors.Internal.Members;

/// <summary>The names under which members' logs are stored in a journal.</summary>
internal static class PersistenceIds
{
    public static string Of(StreamId stream, NodeId node) => $"raft-stream-{stream}-node-{node}";

    /// <summary>The node in a persistence id; none when it is not one of these.</summary>
    public static NodeId NodeOf(string persistenceId) =>
        persistenceId.Split('-') is ["raft", "stream", var stream, "node", var node]
        && uint.TryParse(stream, NumberStyles.None, CultureInfo.InvariantCulture, out _)
        && uint.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out uint id)
            ? new NodeId(id)
            : NodeId.None;

    /// <summary>The stream in a persistence id for which <see cref="NodeOf"/> finds a node.</summary>
    public static StreamId StreamOf(string persistenceId) => new(uint.Parse(persistenceId.Split('-')[2], CultureInfo.InvariantCulture));
}
