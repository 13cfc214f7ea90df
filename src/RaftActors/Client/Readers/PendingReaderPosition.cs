using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Asks for a named reader's position as this member has applied it: -1 if it has none, null if it cannot say now.</summary>
internal sealed class PendingReaderPosition(string reader) : PendingRequest<long?>
{
    public string Reader => reader;

    public override void Abandon(string reason, RefusalCode code) => Answer(null);

    public override void TimeOut() => Answer(null);
}
