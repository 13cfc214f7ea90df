using RaftActors.Features.Readers;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Asks the state machine about its state. Null if there is no answer.</summary>
internal sealed class PendingStoreSurvey : PendingRequest<PendingStoreSurvey.Found?>
{
    public override void Abandon(string reason, RefusalCode code) => Answer(null);

    /// <param name="IsDeleting">Acknowledged deletions are still being carried out.</param>
    /// <param name="HasOtherEngine">The store's files cannot be purged.</param>
    /// <param name="HasKeys">There are idempotency keys, expired or not.</param>
    internal sealed record Found(bool IsDeleting, bool HasOtherEngine, bool HasKeys);
}

/// <summary>
/// Has the state machine drop the events up to an index that no reader holds, delete expired records, and purge the files of its store.
/// Answered with the reason for a failure, or null.
/// </summary>
internal sealed class PendingStatePurge(LogIndex upTo) : PendingRequest<string?>
{
    private volatile bool _hasBegun;

    public LogIndex UpTo => upTo;

    /// <summary>For a copy, which leaves out the free space of the files anyway.</summary>
    public bool IsOfRecordsOnly { get; init; }

    /// <summary>From now on it takes as long as the store is large.</summary>
    /// <returns>True the first time.</returns>
    public bool Begin() => !_hasBegun && (_hasBegun = true);

    public override void Sweep(TimeSpan now)
    {
        if (!_hasBegun)
        {
            base.Sweep(now);
        }
    }

    public override void Abandon(string reason, RefusalCode code) => Answer(reason);

    public override void TimeOut() => Answer("the state machine does not answer");
}

/// <summary>Asks how far the log reaches back. Null if there is no answer.</summary>
internal sealed class PendingLogSurvey : PendingRequest<PendingLogSurvey.Found?>
{
    /// <summary>Also starts to delete the snapshots before the newest one, as far as nobody reads them.</summary>
    public bool Prunes { get; init; }

    public override void Abandon(string reason, RefusalCode code) => Answer(null);

    /// <param name="Base">The log starts after this index.</param>
    /// <param name="IsRecorded">The journal has been told to delete the entries up to there.</param>
    /// <param name="Readers">The positions that hold the log, lowest first.</param>
    internal sealed record Found(LogIndex Base, bool IsRecorded, ReaderPosition[] Readers);
}
