using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The outcome of a request to pause replication to a member. One of the two sealed records below.</summary>
[JsonDerivedType(typeof(ReplicationPaused), nameof(ReplicationPaused))]
[JsonDerivedType(typeof(ReplicationNotPaused), nameof(ReplicationNotPaused))]
public abstract record PauseAnswer
{
    private protected PauseAnswer()
    {
    }
}

/// <summary>The leader has paused or resumed replication as requested.</summary>
/// <param name="Peer">The member.</param>
/// <param name="Duration">How long it gets no entries; zero when it gets them again.</param>
public sealed record ReplicationPaused(NodeId Peer, TimeSpan Duration) : PauseAnswer;

/// <summary>Nothing has changed.</summary>
/// <param name="Outcome">The reason, as a code.</param>
/// <param name="Reason">The reason, as text.</param>
/// <param name="Leader">The leader, if known.</param>
/// <param name="LeaderAddress">Where the leader is; null when unknown.</param>
public sealed record ReplicationNotPaused(PauseOutcome Outcome, string Reason, NodeId Leader, string? LeaderAddress) : PauseAnswer;
