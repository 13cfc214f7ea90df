using RaftActors.Features.Versions;

namespace RaftActors.Features.Skips;

/// <summary>An entry that the log says to leave out.</summary>
/// <param name="Index">The entry.</param>
/// <param name="Failure">What its command has thrown; null if an operator has skipped it.</param>
internal readonly record struct SkippedEntry(LogIndex Index, string? Failure)
{
    /// <summary>
    /// The format that a decision about a failed command names if some member has rejected that command. That member has removed the
    /// command's timer, so the others do too, as under this format. Any other decision names no format.
    /// </summary>
    public const byte FormatOfRejected = LogRules.OperatorFormat;

    /// <summary>The command has thrown on some members, and others have rejected it.</summary>
    public bool WasRejected { get; init; }

    /// <summary>The entry that a decision about a failed command skips.</summary>
    public static SkippedEntry Of(LogRules decision) =>
        new(decision.Skipped[0], decision.Failure) { WasRejected = decision.Format == FormatOfRejected };

    /// <summary>Whether a timer that has fired this entry is kept for another build, under the rules in force at the entry.</summary>
    public bool KeepsTimerUnder(LogRules rules) => Failure is not null && !WasRejected && rules.Format >= LogRules.SeededFormat;
}
