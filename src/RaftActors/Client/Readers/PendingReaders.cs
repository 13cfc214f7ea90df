using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Starts or continues a lease, and asks which positions this member serves. Null if it cannot say now.</summary>
internal sealed class PendingReaders(ReaderLease lease) : PendingRequest<PendingReaders.Held?>
{
    public ReaderLease Lease => lease;

    public override void Abandon(string reason, RefusalCode code) => Answer(null);

    public override void TimeOut() => Answer(null);

    /// <param name="Positions">Ascending.</param>
    /// <param name="CompleteFrom">A snapshot before this index may have a position whose commands are gone.</param>
    internal sealed record Held(LogIndex[] Positions, LogIndex CompleteFrom);
}
