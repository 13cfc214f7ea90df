namespace RaftActors.Internal.Members.Election;

/// <summary>The timers and the vote round of an <see cref="ElectionActor"/>. A restart of the actor goes on with them.</summary>
internal sealed class ElectionState
{
    public IReadOnlyList<ProtocolTimer> Timers { get; } = [.. Enum.GetValues<RaftTimer>().Select(t => new ProtocolTimer(t))];

    /// <summary>The round under way; null when there is none.</summary>
    public Effect.BeginVoteRound? Round { get; set; }

    /// <summary>Who has not answered in this round.</summary>
    public HashSet<NodeId> Silent { get; } = [];
}

/// <summary>One of the protocol's timers; also the message that says that its scheduled tick has come.</summary>
internal sealed class ProtocolTimer(RaftTimer timer)
{
    public RaftTimer Timer { get; } = timer;

    public long Generation { get; set; }

    /// <summary>When it elapses; null while it is stopped.</summary>
    public TimeSpan? Deadline { get; set; }
}
