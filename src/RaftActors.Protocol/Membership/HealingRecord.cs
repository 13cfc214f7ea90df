namespace RaftActors.Protocol;

/// <summary>The part of a membership that names the learner which is being healed, so that any leader can finish the healing.</summary>
/// <param name="Id">The member.</param>
/// <param name="Kind">The kind that it had, and gets back.</param>
/// <param name="Incarnation">The incarnation ID of its new disk.</param>
internal sealed record HealingRecord(NodeId Id, MemberKind Kind, ulong Incarnation);
