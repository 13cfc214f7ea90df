using System.Text.Json.Nodes;
using Akka.Actor;

namespace RaftActors.Internal.Backup;

/// <summary>What a line of a node's status says about its replica of a stream.</summary>
/// <param name="Stream">The stream.</param>
/// <param name="Name">Its name; null when it has none.</param>
/// <param name="Node">The member.</param>
/// <param name="Address">Where its node answered; null for this node.</param>
internal sealed record SurveyedReplica(StreamId Stream, string? Name, NodeId Node, Address? Address)
{
    /// <summary>Null while the stream has none.</summary>
    public string? Identity { get; private init; }

    /// <summary>The ids, as text.</summary>
    public string Voters { get; private init; } = "";

    public int Quorum { get; private init; }

    public bool HasLeader { get; private init; }

    public bool IsLogOnly { get; private init; }

    /// <summary>Lower is better: a member that has the state and is ready, on this node, or else a follower.</summary>
    public (bool, bool, bool, bool) Rank { get; private init; }

    /// <summary>It knows a leader, and enough members answer. A quiesced leader alone may not have noticed that the others died.</summary>
    public bool SeemsToHaveQuorum { get; init; }

    public static SurveyedReplica Read(string line, Address? address)
    {
        JsonNode status = JsonNode.Parse(line)!;
        JsonNode? membership = status["membership"];
        uint node = (uint)status["node_id"]!;
        uint leader = (uint?)status["leader"] ?? 0;
        bool isLogOnly = membership?["loggers"]?.AsArray().Any(id => (uint?)id == node) == true;
        return new(new StreamId((uint)status["stream_id"]!), (string?)status["stream"], new NodeId(node), address)
        {
            Identity = (string?)status["identity"] is { } identity and not "none" ? identity : null,
            Voters = membership?["voters"]?.ToJsonString() ?? "",
            Quorum = (int?)membership?["commit_quorum"] ?? 0,
            HasLeader = leader != 0,
            IsLogOnly = isLogOnly,
            Rank = (isLogOnly, (bool?)status["ready"] != true, address is not null, leader == node),
        };
    }
}
