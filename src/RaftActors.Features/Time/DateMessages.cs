using RaftActors.Features.Messaging;

namespace RaftActors.Features.Time;

/// <summary>From a leader that needs the replicated time: what does your clock say?</summary>
internal sealed record DatePoll(long Poll) : ReplicaMessage
{
    public override MessageFields Encode() => new(13, [Poll]);
}

/// <summary>The date is UTC, in ticks of 100 ns since the year 1.</summary>
internal sealed record DateReport(long Poll, long Ticks) : ReplicaMessage
{
    public override MessageFields Encode() => new(14, [Poll, Ticks]);
}

internal static class DateMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (13, [var poll, ..]) => new DatePoll(poll),
        (14, [var poll, > 0 and var ticks, ..]) when ticks <= DateTimeOffset.MaxValue.UtcTicks => new DateReport(poll, ticks),
        _ => null,
    };
}
