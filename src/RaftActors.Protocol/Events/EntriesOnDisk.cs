namespace RaftActors.Protocol;

/// <summary>
/// Describes consecutive log entries of one term whose bytes stay in the journal, so that a start need not hold the whole log in memory.
/// This event is never written: during the replay, it takes the place of their <see cref="EntriesAppended"/> events
/// (<see cref="RecoveredJournal"/>).
/// </summary>
/// <param name="Term">The term of all of them.</param>
/// <param name="First">The first index.</param>
/// <param name="Last">The last index.</param>
/// <param name="Bytes">How many bytes their batches have.</param>
internal sealed record EntriesOnDisk(Term Term, LogIndex First, LogIndex Last, long Bytes) : RaftEvent;
