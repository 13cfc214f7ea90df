namespace RaftActors.Internal.Members.Election;

/// <summary>
/// The timers and the vote round of an <see cref="ElectionActor"/>. They are kept outside of the actor, so that it continues with them
/// after a restart.
/// </summary>
internal sealed class ElectionState
{
    /// <summary>One timer for each <see cref="RaftTimer"/>, indexed by that enum's value.</summary>
    public IReadOnlyList<ProtocolTimer> Timers { get; } = [.. Enum.GetValues<RaftTimer>().Select(t => new ProtocolTimer(t))];

    /// <summary>The vote round under way, with its request and the peers to ask; null between rounds.</summary>
    public Effect.BeginVoteRound? Round { get; set; }

    /// <summary>The peers whose answer has not been counted in the current round, and which are therefore asked again.</summary>
    public HashSet<NodeId> Unanswered { get; } = [];
}

/// <summary>
/// The state of one of the protocol's timers. The object is also the message of its tick, so starting a timer needs no new message.
/// </summary>
internal sealed class ProtocolTimer(RaftTimer timer)
{
    /// <summary>Which of the protocol's timers this is. It is also the key of the actor's timer.</summary>
    public RaftTimer Timer { get; } = timer;

    /// <summary>
    /// The number that the core gave this timer when it last started it. The tick repeats it, so that the core can ignore the tick of an
    /// earlier start.
    /// </summary>
    public long Generation { get; set; }

    /// <summary>When the timer elapses; null while it is stopped.</summary>
    public TimeSpan? Deadline { get; set; }
}
