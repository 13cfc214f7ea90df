namespace RaftActors.Internal.Wire;

/// <summary>What members tell each other about their state machines. Any of it may be lost, repeated or reordered.</summary>
internal abstract record ReplicaMessage;

/// <summary>
/// From a leader that founds the stream, or runs release 0.3.0: which versions do you support? From a follower: append the schema again.
/// </summary>
internal sealed record VersionPoll(long Poll) : ReplicaMessage;

internal sealed record VersionReport(long Poll, int Version, byte Format) : ReplicaMessage
{
    /// <summary>Null from release 0.3.0, and 0 without a schema.</summary>
    public long? SchemaHash { get; init; }
}

/// <summary>From the leader: have you stopped at this entry?</summary>
internal sealed record SkipPoll(long Poll, LogIndex Entry) : ReplicaMessage;

/// <summary>The text is the entry in readable form if the member has stopped at it, and otherwise its objection.</summary>
internal sealed record SkipReport(long Poll, bool HasStopped, string Text) : ReplicaMessage;

/// <summary>From any member: after which index can you deliver every command to a reader?</summary>
/// <param name="Poll">The number of the poll.</param>
/// <param name="Applied">The answer waits until this entry, which has recorded the reader, is applied.</param>
internal sealed record HoldPoll(long Poll, LogIndex Applied) : ReplicaMessage;

internal sealed record HoldReport(long Poll, LogIndex Earliest) : ReplicaMessage;

/// <summary>From the leader: hash your state when you have applied exactly this index.</summary>
internal sealed record HashPoll(LogIndex Index) : ReplicaMessage
{
    /// <summary>A member that lags by fewer comparisons than this is still judged.</summary>
    public const int MaxOpenRounds = 8;
}

/// <summary>The build identifies the code that computed the hash.</summary>
internal sealed record HashReport(LogIndex Index, ulong Hash, uint Build, TimeSpan Cost) : ReplicaMessage;

/// <summary>From the leader: the member that reported this hash is healthy, diverged or disputed.</summary>
internal sealed record HashVerdict(LogIndex Index, ulong Hash, StreamHealth Health, string Hashes) : ReplicaMessage;

/// <summary>From a member that is being rebuilt: name a snapshot after this index, and take one if there is none.</summary>
internal sealed record StateWanted(LogIndex After) : ReplicaMessage;

internal sealed record StateOffered(LogIndex Snapshot) : ReplicaMessage;

internal sealed record StateRefused(string Reason) : ReplicaMessage;

internal sealed record StateBlockWanted(LogIndex Snapshot, int Block) : ReplicaMessage;

/// <summary>The checksum is that of the whole snapshot.</summary>
internal sealed record StateBlock(LogIndex Snapshot, int Block, int Blocks, uint Checksum, ReadOnlyMemory<byte> Data) : ReplicaMessage;

/// <summary>From a leader that needs the replicated time: what does your clock say?</summary>
internal sealed record DatePoll(long Poll) : ReplicaMessage;

/// <summary>The date is UTC, in ticks of 100 ns since the year 1.</summary>
internal sealed record DateReport(long Poll, long Ticks) : ReplicaMessage;
