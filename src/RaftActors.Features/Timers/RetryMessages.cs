using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Timers;

/// <summary>What the node has to know about the timers whose commands have thrown.</summary>
/// <param name="FirstId">The lowest ID among them; null if there are none.</param>
/// <param name="Keys">The first few of their keys, for people.</param>
/// <param name="FirstThrownHere"><see cref="TimerTable.FirstThrownHere"/>.</param>
internal sealed record FailedTimersChanged(long? FirstId, string Keys, long FirstThrownHere) : IFeatureInput
{
    public static FailedTimersChanged None { get; } = new(null, string.Empty, long.MaxValue);
}

/// <summary>From the leader: which build do you run, and which timers have thrown in it?</summary>
internal sealed record RetryPoll(long Poll) : ReplicaMessage
{
    public override MessageFields Encode() => new(24, [Poll]);
}

/// <summary>The answer to a <see cref="RetryPoll"/>.</summary>
/// <param name="Poll">The round.</param>
/// <param name="FirstThrownHere"><see cref="TimerTable.FirstThrownHere"/>.</param>
/// <param name="Source"><see cref="IMachine.Source"/>.</param>
/// <param name="Class">The simple name of the state machine's class.</param>
internal sealed record RetryReport(long Poll, long FirstThrownHere, ulong Source, string Class) : ReplicaMessage
{
    public override MessageFields Encode() => new(25, [Poll, FirstThrownHere, (long)Source], Class);
}

/// <summary>Asks for this member's <see cref="RetryReport"/>.</summary>
internal sealed record PrepareRetryReport(long Poll) : MachineRequest
{
    public override void Run(AppliedState state)
    {
        long firstThrown = state.Tables?.Get<TimerTable>().FirstThrownHere ?? long.MaxValue;
        state.Post(new RetryReportPrepared(new(Poll, firstThrown, state.Machine.Source, state.Traits.Class?.Name ?? string.Empty)));
    }
}

/// <summary>The answer to <see cref="PrepareRetryReport"/>.</summary>
internal sealed record RetryReportPrepared(RetryReport Report) : IFeatureInput;

/// <summary>The <see cref="TimerRetries"/> have released failed timers.</summary>
internal sealed record RetriesDue : IFeatureInput;

internal static class RetryMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (24, [var poll, ..]) => new RetryPoll(poll),
        (25, [var poll, var firstThrown, var source, ..]) => new RetryReport(poll, firstThrown, (ulong)source, fields.Text),
        _ => null,
    };
}
