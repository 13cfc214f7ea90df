namespace RaftActors.Protocol;

internal abstract partial record RaftInput
{
    /// <summary>Returns the entries that <see cref="Effect.ReadEntries"/> has requested from the journal.</summary>
    /// <param name="Ticket">The number of the read, from the effect that requested it.</param>
    /// <param name="Batches">Consecutive batches. The first one holds the requested entry, and may begin before it.</param>
    public sealed record EntriesRead(long Ticket, IReadOnlyList<EntryBatch> Batches) : RaftInput
    {
        /// <inheritdoc/>
        public override string ToString() => $"EntriesRead {{ Ticket = {Ticket}, Batches = {string.Join(' ', Batches)} }}";
    }

    /// <summary>
    /// Reports that <see cref="Effect.ReadEntries"/> has failed. After repeated failures a peer gets the snapshot, if there is one. Entries
    /// for the state machine are requested again at once, so the runtime waits a little before it reports this.
    /// </summary>
    /// <param name="Ticket">The number of the read, from the effect that requested it.</param>
    public sealed record EntriesUnreadable(long Ticket) : RaftInput;

    /// <summary>
    /// A leader sends a peer heartbeats, but no entries and no snapshot, for a while (DCF: dcf_pause_rep). Answered by
    /// <see cref="Effect.PauseAnswered"/>. The peer is not considered unhealthy, but it acknowledges nothing: when the others are not a
    /// quorum, nothing is committed meanwhile. Ends after its duration, or when the leader steps down.
    /// </summary>
    /// <param name="Ticket">The runtime's own number for this request.</param>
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
        /// <summary>
        /// True if the state machine still gets the committed entries, but its state must not be served, so that the member avoids leading.
        /// </summary>
        public bool KeepsApplying { get; init; }
    }
}
