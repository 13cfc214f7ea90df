using RaftActors.Features.Messaging;

namespace RaftActors.Features.Readers;

/// <summary>Do all members still have the commands after this position? Answered with a <see cref="HoldAnswer"/>.</summary>
/// <param name="reader">The reader.</param>
/// <param name="position">What it wants to hold.</param>
/// <param name="recorded">The entry that has recorded the position; zero before that write.</param>
internal sealed class HoldRequest(string reader, LogIndex position, LogIndex recorded) : FeatureRequest
{
    public string Reader => reader;

    public LogIndex Position => position;

    public LogIndex Recorded => recorded;

    /// <summary>If set, only this member is asked, also for a position that the reader holds already.</summary>
    public NodeId Only { get; init; }
}

/// <summary>The answer to a <see cref="HoldRequest"/>.</summary>
/// <param name="IsNew">The reader is new or moves back, so all members were asked.</param>
/// <param name="Lacking">A member that lacks the position; none if all have it.</param>
/// <param name="Earliest">The index after which that member has every command.</param>
internal sealed record HoldAnswer(bool IsNew, NodeId Lacking = default, LogIndex Earliest = default)
    : FeatureAnswer(Lacking.IsNone ? RequestOutcome.Done : RequestOutcome.Refused, string.Empty);

/// <summary>Find the index after which this member can deliver every command, and answer with <see cref="EarliestFound"/>.</summary>
internal sealed record FindEarliest(NodeId For, long Poll) : FeatureEffect;

/// <summary>The index is zero if the snapshot store does not answer at the moment, which is no reason to refuse.</summary>
internal sealed record EarliestFound(FindEarliest Question, LogIndex Earliest) : IFeatureInput;

/// <summary>From any member: after which index can you deliver every command to a reader?</summary>
/// <param name="Poll">The number of the poll.</param>
/// <param name="Applied">The answer waits until this entry, which has recorded the reader, is applied.</param>
internal sealed record HoldPoll(long Poll, LogIndex Applied) : ReplicaMessage
{
    public override MessageFields Encode() => new(32, [Poll, Applied.Value]);
}

internal sealed record HoldReport(long Poll, LogIndex Earliest) : ReplicaMessage
{
    public override MessageFields Encode() => new(33, [Poll, Earliest.Value]);
}

internal static class HoldMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (32, [var poll, >= 0 and var applied, ..]) => new HoldPoll(poll, new LogIndex(applied)),
        (33, [var poll, >= 0 and var earliest, ..]) => new HoldReport(poll, new LogIndex(earliest)),
        _ => null,
    };
}
