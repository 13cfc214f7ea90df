using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>To the journal's actor: read entries back. Answered by <see cref="JournalRead"/> or <see cref="JournalReadFailed"/>.</summary>
internal sealed record ReadJournal(long Ticket, NodeId For, LogIndex First, LogIndex Last, long MaxBytes)
{
    public JournalReadFailed Failed(string reason, Exception? cause = null) => new(Ticket, For, First, reason, cause);
}

/// <summary>From a reader of the journal: batches as they were written, the first of them with the entry that was asked for.</summary>
internal sealed record JournalRead(long Ticket, IReadOnlyList<EntryBatch> Batches);

/// <summary>From a reader of the journal: it could not be read.</summary>
internal sealed record JournalReadFailed(long Ticket, NodeId For, LogIndex First, string Reason, Exception? Cause)
{
    /// <summary>The node has waited before it acts on this.</summary>
    public bool IsDue { get; init; }
}

/// <summary>To a <see cref="JournalReader"/>: read at most so many of the events with these sequence numbers.</summary>
internal sealed record ReadPage(long From, long To, long Max) : INoSerializationVerificationNeeded
{
    /// <summary>For a reader's last page: it answers with what this makes of the page, and stops.</summary>
    public Func<JournalPage, object>? Finish { get; init; }

    /// <summary>Ends the page when its entries have this size. For the write-ahead log only, which then applies no replay filter.</summary>
    public int? MaxBytes { get; init; }
}

/// <summary>From a <see cref="JournalReader"/>: the events that were asked for, or those before a failure.</summary>
internal sealed record JournalPage(IReadOnlyList<IPersistentRepresentation> Events) : INoSerializationVerificationNeeded
{
    /// <summary>The sequence number of the journal's last event.</summary>
    public long Highest { get; init; }

    public Exception? Failure { get; init; }

    public bool IsTimedOut { get; init; }
}

/// <summary>From the journal's actor during recovery, in order.</summary>
internal sealed record RecoveredEvents(IReadOnlyList<RaftEvent> Events);

/// <summary>From the journal's actor: that was everything.</summary>
/// <param name="Events">How many the journal holds; small ones were joined on their way.</param>
internal sealed record RecoveryFinished(long Events)
{
    /// <summary>Takes events without a message to the journal's actor; null unless the journal is the write-ahead log.</summary>
    public JournalTail? Tail { get; init; }
}

/// <summary>From the journal's actor: a read, write or event failed. It takes nothing more.</summary>
internal sealed record JournalFailed(string Reason, Exception? Cause);

/// <summary>From the journal's actor: the log's new beginning is on disk, and the prefix is being deleted.</summary>
internal sealed record CompactionOnDisk(LogCompacted Compaction) : ISnapshotReport;
