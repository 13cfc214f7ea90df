namespace RaftActors.Protocol;

/// <summary>
/// A leader has another entry where this member knows one to be committed. The member has changed nothing and has stopped; an operator has
/// to determine which of the two runs on the wrong disk.
/// </summary>
/// <param name="message">What happened, and what to do.</param>
internal sealed class CommittedEntryDisputedException(string message) : InvalidOperationException(message);
