using RaftActors.Features.Messaging;

namespace RaftActors.Features.Skips;

/// <summary>An operator's request to skip an entry.</summary>
internal sealed class SkipRequest(LogIndex entry, bool isConfirmed) : FeatureRequest
{
    /// <summary>A request to skip the later entries that fail in the same way, too.</summary>
    public SkipRequest(LogIndex entry, string confirmation)
        : this(entry, isConfirmed: false) => Confirmation = confirmation;

    public LogIndex Entry => entry;

    public bool IsConfirmed => isConfirmed;

    /// <summary>Null for a single entry. Otherwise the words that name the entries, or anything else to only show them.</summary>
    public string? Confirmation { get; }
}

/// <summary>The entry is in readable form, and null when no member has stopped at it. The confirmation is for several entries.</summary>
internal sealed record SkipAnswer(RequestOutcome Outcome, string Reason, string? Entry, string? Confirmation = null)
    : FeatureAnswer(Outcome, Reason);

/// <summary>What a <see cref="SkipPoll"/> asks of a member that hangs in the entry.</summary>
internal enum SkipStep
{
    Ask,
    Abandon,

    /// <summary>The poll has ended without a decision. This is not answered.</summary>
    Withdraw,
}

/// <summary>From the leader: have you stopped at this entry?</summary>
internal sealed record SkipPoll(long Poll, LogIndex Entry, SkipStep Step = SkipStep.Ask) : ReplicaMessage
{
    public override MessageFields Encode() => new(3, Step == SkipStep.Ask ? [Poll, Entry.Value] : [Poll, Entry.Value, (long)Step]);
}

/// <summary>The text is the entry in readable form if the member has stopped or hangs at it, and otherwise its objection.</summary>
internal sealed record SkipReport(long Poll, bool HasStopped, string Text, LogIndex HangsAt = default) : ReplicaMessage
{
    public bool Hangs => HangsAt > LogIndex.Zero;

    /// <summary>Its log ends before the entry.</summary>
    public bool LacksEntry { get; init; }

    public override MessageFields Encode() =>
        new(4, LacksEntry ? [Poll, 0, 0, 1] : Hangs ? [Poll, HasStopped ? 1 : 0, HangsAt.Value] : [Poll, HasStopped ? 1 : 0], Text);
}

internal static class SkipMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (3, [var poll, var entry, (1 or 2) and var step, ..]) => new SkipPoll(poll, new LogIndex(entry), (SkipStep)step),
        (3, [var poll, var entry, ..]) => new SkipPoll(poll, new LogIndex(entry)),
        (4, [var poll, (0 or 1) and var hasStopped, > 0 and var at, ..]) => new SkipReport(poll, hasStopped == 1, fields.Text, new(at)),
        (4, [var poll, 0, 0, 1, ..]) => new SkipReport(poll, HasStopped: false, fields.Text) { LacksEntry = true },
        (4, [var poll, (0 or 1) and var hasStopped, ..]) => new SkipReport(poll, hasStopped == 1, fields.Text),
        _ => null,
    };
}
