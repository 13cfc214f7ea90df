namespace RaftActors.Coordination.Table;

/// <summary>The leader tells a node that it is its turn. It is only a hint: the answer to the next renewal says the same.</summary>
/// <param name="Session">The waiting session.</param>
/// <param name="Turns">Its tickets that are first in the queue of a free lock.</param>
internal sealed record WakeUp(Guid Session, IReadOnlyList<long> Turns)
{
    /// <summary>The system actor that receives it on each node.</summary>
    public const string Receiver = "raft-locks-turns";
}
