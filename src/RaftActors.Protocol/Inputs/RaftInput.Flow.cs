namespace RaftActors.Protocol;

public abstract partial record RaftInput
{
    /// <summary>Entries have come from the journal (<see cref="Effect.ReadEntries"/>).</summary>
    /// <param name="Ticket">The number of the effect.</param>
    /// <param name="Batches">Consecutive batches; the first holds the entry that was asked for, and is not cut if that was not the first of its batch.</param>
    public sealed record EntriesRead(long Ticket, IReadOnlyList<EntryBatch> Batches) : RaftInput
    {
        /// <inheritdoc/>
        public override string ToString() => $"EntriesRead {{ Ticket = {Ticket}, Batches = {string.Join(' ', Batches)} }}";
    }

    /// <summary>
    /// Entries could not be read from the journal. A peer gets the snapshot when that fails again and again and there is one; for the state machine they are asked for again at once,
    /// so the shell waits a little before it reports.
    /// </summary>
    /// <param name="Ticket">The number of the effect.</param>
    public sealed record EntriesUnreadable(long Ticket) : RaftInput;

    /// <summary>
    /// A leader sends a peer heartbeats, but no entries and no snapshot, for a while (DCF: dcf_pause_rep). Answered by
    /// <see cref="Effect.PauseAnswered"/>. The peer is not considered unhealthy, but it acknowledges nothing: when the others are not a
    /// quorum, nothing is committed meanwhile. Ends after its duration, or when the leader steps down.
    /// </summary>
    /// <param name="Ticket">The shell's own number for this request.</param>
    /// <param name="Peer">The peer.</param>
    /// <param name="Duration">
    /// For how long from now on; zero resumes replication at once. At most <see cref="RaftOptions.MaxReplicationPause"/>.
    /// </param>
    public sealed record PauseReplication(long Ticket, NodeId Peer, TimeSpan Duration) : RaftInput;

    /// <summary>Changes the options that may change while the member runs.</summary>
    /// <param name="Tuning">What changes.</param>
    public sealed record Tune(RaftTuning Tuning) : RaftInput;

    /// <summary>The member's disk has filled up, or has space again.</summary>
    /// <param name="Space">What is left.</param>
    public sealed record DiskSpaceChanged(DiskSpace Space) : RaftInput;

    /// <summary>
    /// The node's disk has proved clearly slower than those of other voters (<see cref="Effect.SlowWrite"/>), or has recovered. A member
    /// with a slow disk avoids leading.
    /// </summary>
    /// <param name="IsSlow">False when it has recovered.</param>
    public sealed record DiskSpeedChanged(bool IsSlow) : RaftInput;

    /// <summary>The state machine has failed and applies nothing any more. The member still stores the log and votes.</summary>
    public sealed record StateMachineFailed : RaftInput
    {
        /// <summary>It still gets the committed entries, but its state must not be served, so the member avoids leading.</summary>
        public bool KeepsApplying { get; init; }
    }
}
