using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// Asks the <see cref="LogActor"/> to read log entries back from the journal. The answer is a <see cref="JournalRead"/> or a
/// <see cref="JournalReadFailed"/>.
/// </summary>
/// <param name="Ticket">Identifies the read; the answer repeats it.</param>
/// <param name="For">The peer that needs the entries; <see cref="NodeId.None"/> if they are for a reader on this node.</param>
/// <param name="First">The index of the first entry to read.</param>
/// <param name="Last">The index of the last entry that is wanted.</param>
/// <param name="MaxBytes">Limits the size of the answer, which still has at least one batch.</param>
internal sealed record ReadJournal(long Ticket, NodeId For, LogIndex First, LogIndex Last, long MaxBytes)
{
    /// <summary>Creates the answer which says that this read has failed, and why.</summary>
    public JournalReadFailed Failed(string reason, Exception? cause = null) => new(Ticket, For, First, reason, cause);
}

/// <summary>
/// The answer to a <see cref="ReadJournal"/>: consecutive batches of entries, the first of which holds the first entry asked for.
/// </summary>
internal sealed record JournalRead(long Ticket, IReadOnlyList<EntryBatch> Batches);

/// <summary>The answer to a <see cref="ReadJournal"/> whose entries could not be read, with the reason.</summary>
internal sealed record JournalReadFailed(long Ticket, NodeId For, LogIndex First, string Reason, Exception? Cause)
{
    /// <summary>
    /// False when the failure arrives, and true when the node has sent it to itself again after a delay. The node acts only then, because
    /// whoever needs the entries asks again at once, and the attempts would otherwise spin.
    /// </summary>
    public bool IsDue { get; init; }
}

/// <summary>
/// Asks a <see cref="JournalReader"/> for at most <c>Max</c> of the events with the sequence numbers <c>From</c> through <c>To</c>.
/// </summary>
internal sealed record ReadPage(long From, long To, long Max) : INoSerializationVerificationNeeded
{
    /// <summary>Set for a reader's last page: the reader answers with this function's result instead of the page, and then stops.</summary>
    public Func<JournalPage, object>? Finish { get; init; }

    /// <summary>Ends the page when its entries have this size. For the write-ahead log only, which then applies no replay filter.</summary>
    public int? MaxBytes { get; init; }
}

/// <summary>
/// A <see cref="JournalReader"/>'s answer to a <see cref="ReadPage"/>: the events that were asked for, or those that it read before a
/// failure.
/// </summary>
internal sealed record JournalPage(IReadOnlyList<IPersistentRepresentation> Events) : INoSerializationVerificationNeeded
{
    /// <summary>The sequence number of the journal's last event; 0 if the read has failed.</summary>
    public long Highest { get; init; }

    /// <summary>Why the page could not be read completely; null if it was.</summary>
    public Exception? Failure { get; init; }

    /// <summary>True if the page has failed because the journal did not answer within its <c>recovery-event-timeout</c>.</summary>
    public bool IsTimedOut { get; init; }
}

/// <summary>Gives the node the next events that the <see cref="LogActor"/> has recovered from the journal, in order.</summary>
internal sealed record RecoveredEvents(IReadOnlyList<RaftEvent> Events);

/// <summary>
/// Tells the node that the <see cref="LogActor"/> has sent all recovered events, and that the journal is ready for writes.
/// </summary>
/// <param name="Events">The number of events in the journal. The node may have got fewer, because small batches were joined.</param>
internal sealed record RecoveryFinished(long Events)
{
    /// <summary>
    /// The queue to which the node adds its events directly, for the write-ahead log to take. Null if the node has to send them to the
    /// <see cref="LogActor"/>, as with other journals.
    /// </summary>
    public JournalTail? Tail { get; init; }
}

/// <summary>
/// Tells the node that a write or the recovery of its journal has failed. The journal accepts no further events in this run.
/// </summary>
internal sealed record JournalFailed(string Reason, Exception? Cause);

/// <summary>Tells the node that the record of a log compaction is durable, and that the events it covers are being deleted.</summary>
internal sealed record CompactionOnDisk(LogCompacted Compaction) : ISnapshotReport;
