using RaftActors.Configuration;

namespace RaftActors.Internal.Configuration;

/// <summary>What never changes while a member of a stream runs.</summary>
internal class StreamContext(StreamDefinition definition, StreamSettings settings)
{
    public const string StreamTag = "raftactors.stream.name";
    public const string NodeTag = "raftactors.node.id";

    /// <summary>It is replaced only between two runs of the member, when its node has learned that it belongs to a rehearsal.</summary>
    public StreamDefinition Definition { get; set; } = definition;

    public StreamSettings Settings { get; } = settings;

    /// <summary>The node's <c>max-message-bytes</c>.</summary>
    public int MaxMessageBytes { get; init; } = int.MaxValue;

    public StreamId Id => Definition.Id;

    public NodeId Self => Definition.NodeId;

    /// <summary>What measurements of this member carry.</summary>
    public KeyValuePair<string, object?>[] Tags { get; } =
    [
        new(StreamTag, definition.Name ?? definition.Id.ToString()),
        new(NodeTag, (long)definition.NodeId.Value),
    ];
}
