using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The answer to a read. Exactly one of the two sealed records below.</summary>
[JsonDerivedType(typeof(ReadCompleted), nameof(ReadCompleted))]
[JsonDerivedType(typeof(ReadFailed), nameof(ReadFailed))]
public abstract record ReadAnswer
{
    private protected ReadAnswer()
    {
    }
}

/// <summary>The read was done with the consistency asked for.</summary>
/// <param name="Result">What <see cref="IStateMachine.Query"/> returned; empty for a barrier.</param>
/// <param name="AppliedIndex">The state machine's applied index when it answered.</param>
public sealed record ReadCompleted(ReadOnlyMemory<byte> Result, LogIndex AppliedIndex) : ReadAnswer;

/// <summary>The read was not done.</summary>
/// <param name="Reason">The reason, as text.</param>
/// <param name="Leader">The leader, if known.</param>
/// <param name="CanRetry">True when asking again may help.</param>
public sealed record ReadFailed(string Reason, NodeId Leader, bool CanRetry) : ReadAnswer
{
    /// <summary>This member serves no reads, so the query is not at fault. The flag is not serialized.</summary>
    internal bool IsMemberStopped { get; init; }
}

/// <summary>The consistency of a read.</summary>
public enum ReadConsistency
{
    /// <summary>
    /// The read sees every write that was acknowledged before it began. Costs one round trip to a quorum, shared by concurrent reads.
    /// </summary>
    Linearizable = 0,

    /// <summary>
    /// Like <see cref="Linearizable"/>, without the round trip on a leader that holds a lease (<c>lease-reads</c>, off by default);
    /// otherwise, and at followers, answered like <see cref="Linearizable"/>. Relies on clocks that stay within <c>max-clock-drift</c>.
    /// </summary>
    Lease = 1,

    /// <summary>Whatever this member has applied. Needs no round trip, but may be out of date.</summary>
    Stale = 2,
}
