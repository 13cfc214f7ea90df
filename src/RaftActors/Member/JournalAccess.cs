namespace RaftActors.Internal.Members;

/// <summary>How members use a journal.</summary>
/// <param name="ReadTimeout">How long it may take to answer a read.</param>
/// <param name="ChecksWriters">Whether events of two processes that wrote at the same time are an error.</param>
internal sealed record JournalAccess(TimeSpan ReadTimeout, bool ChecksWriters)
{
    /// <summary>Null for a journal that takes only the messages of Akka.Persistence.</summary>
    public WriteGroup? Group { get; init; }
}
