using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The outcome of a forced recovery. Exactly one of the three sealed records below.</summary>
[JsonDerivedType(typeof(RecoveryForcedHere), nameof(RecoveryForcedHere))]
[JsonDerivedType(typeof(RecoveryNotForced), nameof(RecoveryNotForced))]
[JsonDerivedType(typeof(RecoveryOutcomeUnknown), nameof(RecoveryOutcomeUnknown))]
public abstract record RecoveryAnswer
{
    private protected RecoveryAnswer()
    {
    }
}

/// <summary>The recovery is durable on this member. It now campaigns, and adds the other survivors once it leads.</summary>
/// <param name="Generation">The new history.</param>
/// <param name="Base">The last entry that the new history keeps. What other members had after it, acknowledged or not, is lost.</param>
public sealed record RecoveryForcedHere(Generation Generation, EntryId Base) : RecoveryAnswer;

/// <summary>Nothing was changed.</summary>
/// <param name="Reason">The reason.</param>
public sealed record RecoveryNotForced(string Reason) : RecoveryAnswer;

/// <summary>The recovery may or may not have taken place; check the generation in the status.</summary>
/// <param name="Reason">What happened.</param>
public sealed record RecoveryOutcomeUnknown(string Reason) : RecoveryAnswer;
