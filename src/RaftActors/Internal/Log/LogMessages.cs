using RaftActors.Internal.Common;

namespace RaftActors.Internal.Log;

/// <summary>To the journal's actor: read entries back. Answered by <see cref="JournalRead"/> or <see cref="JournalReadFailed"/>.</summary>
internal sealed record ReadJournal(long Ticket, NodeId For, LogIndex First, LogIndex Last, long MaxBytes);

/// <summary>From a reader of the journal: batches as they were written, the first of them with the entry that was asked for.</summary>
internal sealed record JournalRead(long Ticket, IReadOnlyList<EntryBatch> Batches);

/// <summary>From a reader of the journal: it could not be read.</summary>
internal sealed record JournalReadFailed(long Ticket, NodeId For, LogIndex First, string Reason, Exception? Cause);

/// <summary>From the journal's actor during recovery, in order.</summary>
internal sealed record RecoveredEvents(IReadOnlyList<RaftEvent> Events);

/// <summary>From the journal's actor: that was everything.</summary>
/// <param name="Events">How many the journal holds; small ones were joined on their way.</param>
internal sealed record RecoveryFinished(long Events);

/// <summary>From the journal's actor: a read, write or event failed. It takes nothing more.</summary>
internal sealed record JournalFailed(string Reason, Exception? Cause);

/// <summary>From the journal's actor: the log's new beginning is on disk, and the prefix is being deleted.</summary>
internal sealed record CompactionOnDisk(LogCompacted Compaction) : ISnapshotReport;
