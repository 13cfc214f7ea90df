using System.Collections.Immutable;

namespace RaftActors;

/// <summary>
/// What a forced recovery would do: which members would remain, whose log would be kept, and what may be lost. Created by
/// <see cref="RaftAdmin.PlanRecoveryAsync"/>; changes nothing.
/// </summary>
/// <param name="Stream">The stream.</param>
/// <param name="Survivors">All members that were named.</param>
/// <param name="Reports">The log positions of those that answered.</param>
/// <param name="Silent">Those that did not answer, or do not belong to the stream; they may be more up to date than all others.</param>
/// <param name="Furthest">The most up-to-date member, which the recovery would be forced on; none when nobody answered.</param>
/// <param name="Excluded">The current members that were not named: they would be fenced.</param>
/// <param name="Leader">A leader that a survivor can reach, in which case no recovery is needed; none if there is none.</param>
public sealed record RecoveryPlan(
    StreamId Stream,
    ImmutableArray<NodeId> Survivors,
    ImmutableArray<SurvivorReport> Reports,
    ImmutableArray<NodeId> Silent,
    NodeId Furthest,
    ImmutableArray<NodeId> Excluded,
    NodeId Leader);
