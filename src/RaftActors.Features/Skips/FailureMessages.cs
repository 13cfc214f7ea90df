using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Skips;

/// <summary>The state machine has paused at this entry, and waits for an <see cref="EndPause"/>.</summary>
internal sealed record CommandThrew(LogIndex Entry, string Reason) : IFeatureInput;

/// <summary>The state machine is in a command that has not returned for long. It is reported periodically while that lasts.</summary>
internal sealed record CommandHangs : IFeatureInput;

/// <summary>A state in memory was restored after the command in this entry had thrown.</summary>
internal sealed record CommandUndone(ReadOnlyMemory<byte> Entry, string Reason, TimeSpan Cost) : IFeatureInput;

/// <summary>The commit index may have risen. Given only while <see cref="FeatureCore.AwaitsCommit"/>.</summary>
internal sealed record CommitAdvanced : IFeatureInput;

/// <summary>The only request that a paused state machine takes.</summary>
/// <param name="IsSkipped">True to go on without the command, false to stop at it.</param>
/// <param name="Reason">For the caller of a skipped command, and otherwise for the operator.</param>
internal sealed record EndPause(bool IsSkipped, string Reason) : MachineRequest
{
    /// <summary>It is not skipped, because another member has applied it.</summary>
    public bool IsAppliedElsewhere { get; init; }

    /// <inheritdoc cref="SkippedEntry.WasRejected"/>
    public bool WasRejected { get; init; }

    public override void Run(AppliedState state) => state.Machine.EndPause(this);
}

/// <summary>What an entry has led to on one member. The numbers are part of the wire format.</summary>
internal enum EntryOutcome
{
    /// <summary>It has not got there yet.</summary>
    Pending = 0,

    /// <summary>The command has thrown, or the member had stopped serving before.</summary>
    Failed = 1,
    Applied = 2,

    /// <summary>It has passed without an effect, so skipping it changes nothing. That is how a fixed build usually treats it.</summary>
    Rejected = 3,

    /// <summary>
    /// This former leader has promised not to acknowledge the entry unless a leader logs that it has applied it. A report without terms
    /// asks for that.
    /// </summary>
    Withheld = 4,
}

/// <summary>It has the kind of a <see cref="SkipPoll"/>, whose own rounds have positive numbers.</summary>
internal sealed record OutcomePoll(LogIndex Entry) : ReplicaMessage
{
    public override MessageFields Encode() => new(3, [-Entry.Value, Entry.Value]);
}

/// <summary>To the leader, when it asks and while the sender is paused.</summary>
/// <param name="Entry">The command.</param>
/// <param name="Outcome">What became of it.</param>
/// <param name="Led">
/// Terms that the sender has led with its present state machine. Unless that has applied the entry, no client saw its effect in them.
/// </param>
internal sealed record OutcomeReport(LogIndex Entry, EntryOutcome Outcome, long[] Led) : ReplicaMessage
{
    /// <summary>The sender withholds its answers to this entry and to all later ones of those terms.</summary>
    public bool WithholdsAll { get; init; }

    public override MessageFields Encode() => new(4, [-Entry.Value, WithholdsAll ? 2 : 0, (long)Outcome, .. Led]);
}

/// <summary>Why there is no decision in the log. The numbers are part of the wire format.</summary>
internal enum Undecided
{
    NotYet = 0,
    MayBeAcknowledged = 1,
    AppliedElsewhere = 2,
}

/// <summary>The leader's answer to a member at which a command has failed, unless the log has the answer.</summary>
internal sealed record FailureVerdict(LogIndex Entry, Undecided Why) : ReplicaMessage
{
    public override MessageFields Encode() => new(16, [Entry.Value, (long)Why]);
}

internal static class FailureMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (3, [< 0, > 0 and var entry, ..]) => new OutcomePoll(new(entry)),
        (4, [< 0 and > long.MinValue and var poll, var flags, >= 0 and <= 4 and var outcome, .. var led]) =>
            new OutcomeReport(new(-poll), (EntryOutcome)outcome, led) { WithholdsAll = (flags & 2) != 0 },
        (16, [> 0 and var entry, >= 0 and <= 2 and var why, ..]) => new FailureVerdict(new(entry), (Undecided)why),
        _ => null,
    };
}
