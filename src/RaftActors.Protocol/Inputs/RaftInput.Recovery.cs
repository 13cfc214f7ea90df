using System.Collections.Immutable;

namespace RaftActors.Protocol;

// Forced recovery (braft: reset_peers; DCF: dcf_set_work_mode).
internal abstract partial record RaftInput
{
    /// <summary>
    /// The majority is permanently lost: continue from this member's log. Answered by <see cref="Effect.RecoveryDone"/> when it is on disk,
    /// or <see cref="Effect.RecoveryRefused"/>. Writes that were acknowledged and are not in this member's log are lost.
    /// </summary>
    /// <param name="Ticket">The shell's own number for this request.</param>
    /// <param name="Survivors">Every member that is to remain, including this one; all must be in the current membership.</param>
    /// <param name="Reports">The log positions of the other survivors, as far as they could be asked.</param>
    /// <param name="AcceptShorterLog">True to proceed although a survivor has more; what only that one has is lost.</param>
    public sealed record ForceRecovery(long Ticket, ImmutableArray<NodeId> Survivors, ImmutableArray<SurvivorReport> Reports, bool AcceptShorterLog = false) : RaftInput
    {
        /// <summary>Where members are now; the first for each counts, and a member that is not named keeps its address.</summary>
        public ImmutableArray<(NodeId Id, string Address)> Places { get; init; } = [];

        /// <summary>The date of the new epoch (<see cref="Epochs"/>); null to continue with the next term and index.</summary>
        public DateTimeOffset? Date { get; init; }
    }
}
