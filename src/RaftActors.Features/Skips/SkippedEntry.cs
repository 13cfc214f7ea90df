namespace RaftActors.Features.Skips;

/// <summary>An entry that the log says to leave out.</summary>
/// <param name="Index">The entry.</param>
/// <param name="Failure">What its command has thrown; null if an operator has skipped it.</param>
internal readonly record struct SkippedEntry(LogIndex Index, string? Failure);
