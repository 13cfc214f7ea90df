namespace RaftActors.Internal.Client.Requests;

/// <summary>Asks a member for committed batches, for the backup folder. The answer is empty if it cannot read them now.</summary>
internal sealed class PendingLogPage(LogIndex first, LogIndex last, long maxBytes) : PendingRequest<IReadOnlyList<EntryBatch>>
{
    public LogIndex First => first;

    public LogIndex Last => last;

    public long MaxBytes => maxBytes;

    public override void Abandon(string reason, RefusalCode code) => Answer([]);
}
