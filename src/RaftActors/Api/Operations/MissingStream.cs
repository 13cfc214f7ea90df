namespace RaftActors;

/// <summary>A stream that a backup should hold and does not.</summary>
/// <param name="Id">The stream.</param>
/// <param name="Name">Its name; null when it has none.</param>
/// <param name="Reason">Why it is missing, as text.</param>
public sealed record MissingStream(StreamId Id, string? Name, string Reason);
