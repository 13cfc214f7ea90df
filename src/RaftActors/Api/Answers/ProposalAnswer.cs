using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The outcome of a proposal. Exactly one of the six sealed records below.</summary>
[JsonDerivedType(typeof(ProposalCommitted), nameof(ProposalCommitted))]
[JsonDerivedType(typeof(CommittedNotApplied), nameof(CommittedNotApplied))]
[JsonDerivedType(typeof(NotLeader), nameof(NotLeader))]
[JsonDerivedType(typeof(Overloaded), nameof(Overloaded))]
[JsonDerivedType(typeof(OutcomeUnknown), nameof(OutcomeUnknown))]
[JsonDerivedType(typeof(ProposalRefused), nameof(ProposalRefused))]
public abstract record ProposalAnswer
{
    private protected ProposalAnswer()
    {
    }
}

/// <summary>
/// The entry is committed and will never be lost. The leader that accepted it has applied it; a member that forwarded the proposal may not
/// have yet.
/// </summary>
/// <param name="Index">Its log index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Result">What the state machine replied; empty when it did not.</param>
public sealed record ProposalCommitted(LogIndex Index, Term Term, ReadOnlyMemory<byte> Result) : ProposalAnswer;

/// <summary>
/// The entry is committed and will never be lost, so it must not be proposed again. But the state machine of the leader that accepted it
/// has failed: it rolled the entry back (<see cref="CommittedEntries.RollBack"/>), or failed at an earlier one. The other members apply it.
/// No result is known.
/// </summary>
/// <param name="Index">Its log index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Reason">Why it is not applied there.</param>
public sealed record CommittedNotApplied(LogIndex Index, Term Term, string Reason) : ProposalAnswer;

/// <summary>Certainly not accepted: this member does not lead (and was not allowed to forward, or knew no leader in time).</summary>
/// <param name="Leader">The leader, if known; <see cref="NodeId.None"/> otherwise.</param>
/// <param name="LeaderAddress">Where the leader is, as configured; null when unknown.</param>
public sealed record NotLeader(NodeId Leader, string? LeaderAddress) : ProposalAnswer
{
    /// <summary>Why no leader has taken it, if more is known. Null otherwise, and in answers of another node.</summary>
    public string? Reason { get; init; }
}

/// <summary>Certainly not accepted: a limit is reached. Back off and retry.</summary>
/// <param name="Reason">Which limit.</param>
public sealed record Overloaded(string Reason) : ProposalAnswer;

/// <summary>
/// The entry may have been committed, may be committed later, or may be lost. Do not repeat it unless repeating does no harm.
/// </summary>
/// <param name="Reason">What happened.</param>
public sealed record OutcomeUnknown(string Reason) : ProposalAnswer;

/// <summary>
/// There is no result, and repeating the request at once will not help. With <see cref="RefusalCode.SessionExpired"/> or
/// <see cref="RefusalCode.SessionSerialTooOld"/> an earlier attempt may have been applied, and with
/// <see cref="RefusalCode.SessionResultForgotten"/> the command was. With any other code the command is certainly not applied.
/// </summary>
/// <param name="Code">The reason, as a code.</param>
/// <param name="Reason">The reason, as text.</param>
public sealed record ProposalRefused(RefusalCode Code, string Reason) : ProposalAnswer;

/// <summary>Why a proposal was refused. The numbers are part of the wire format.</summary>
public enum RefusalCode : byte
{
    /// <summary>The data is larger than <c>max-entry-size</c>.</summary>
    EntryTooLarge = 0,

    /// <summary>The term is not the one that the proposer expected.</summary>
    TermChanged = 1,

    /// <summary>No such stream on this node.</summary>
    StreamNotFound = 2,

    /// <summary>The stream is being stopped, or has been.</summary>
    Stopping = 3,

    /// <summary>The state machine is in its error state.</summary>
    StateMachineFailed = 4,

    /// <summary>The proposal is invalid.</summary>
    Invalid = 5,

    /// <summary>The stream has failed on this member because its journal did, and waits to be restarted.</summary>
    StreamFailed = 6,

    /// <summary>The proposer cancelled it while it was queued; it is in no log.</summary>
    Cancelled = 7,

    /// <summary>
    /// There is no such session: it expired, was closed, or was evicted for another. The entry was not applied; whether an earlier attempt
    /// with the same serial was, is not known any more.
    /// </summary>
    SessionExpired = 8,

    /// <summary>
    /// The serial is below what the session remembers. The entry was not applied; whether an earlier attempt with the same serial was, is not known any more.
    /// </summary>
    SessionSerialTooOld = 9,

    /// <summary>The command was applied once, but its result was too large to be stored, or to be sent to a remote client.</summary>
    SessionResultForgotten = 10,

    /// <summary>The leader is in read-only mode (<see cref="RaftStream.EnterReadOnlyModeAsync"/>): an operator wants no writes for now.</summary>
    ReadOnly = 11,

    /// <summary>The command needs a version that not every member runs yet. It can be proposed again after the upgrade.</summary>
    VersionNotEffective = 12,

    /// <summary>The idempotency key was already used with another command. This command was not applied.</summary>
    IdempotencyKeyReused = 13,

    /// <summary>Too few members have disk space left. Reads continue, and writes resume by themselves when there is space.</summary>
    DiskFull = 14,

    /// <summary>The command's handler has thrown, and all that it had changed is undone. The log has the stack trace.</summary>
    CommandFailed = 15,
}
