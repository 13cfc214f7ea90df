namespace RaftActors.Journal.Wal;

/// <summary>
/// A persistent actor's write as a request to the log. The log's thread answers it directly: an answer is only a message, and a detour over
/// another thread would cost more.
/// </summary>
internal sealed class JournalWrite(EncodedWrite write, WriteAnswers answers, WriteAnswers.PendingWrite pending)
    : AppendRequest(write.PersistenceId, write.Events)
{
    /// <summary>
    /// Tells the persistent actor that its events are durable, except for the rejected ones. The answer waits for those to earlier
    /// requests, as Akka.Persistence demands.
    /// </summary>
    public override void Complete() => answers.Succeed(pending, write.Rejections);

    /// <summary>
    /// Tells the persistent actor that its write has failed. The answer waits for those to earlier requests, as Akka.Persistence demands.
    /// </summary>
    public override void Fail(Exception cause) => answers.Fail(pending, cause);
}
