using RaftActors.Internal.Clients;

namespace RaftActors.Internal.Subscriptions;

/// <summary>Asks for the positions of the named readers that this member serves, ascending. Null if it cannot say now.</summary>
internal sealed class PendingReaders : PendingRequest<LogIndex[]?>
{
    /// <summary>Starts or renews this lease, and asks for the leased positions too.</summary>
    public ReaderLease? Lease { get; init; }

    public override void Abandon(string reason, RefusalCode code) => Answer(null);

    public override void TimeOut() => Answer(null);
}
