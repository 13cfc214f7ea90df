using RaftActors.Internal.Clients;

namespace RaftActors.Internal.Replicas;

/// <summary>An operator's request to repair a state machine.</summary>
internal abstract class PendingRepair : PendingRequest<RepairAnswer>
{
    private volatile bool _mayTakeEffect;

    /// <summary>To be called before the first durable change.</summary>
    public void MarkUnderWay() => _mayTakeEffect = true;

    public void GiveUp(string reason) => Answer(new RepairAnswer(_mayTakeEffect ? RepairOutcome.Unknown : RepairOutcome.Refused, reason));

    public override void Abandon(string reason, RefusalCode code) => GiveUp(reason);

    public override void TimeOut() => GiveUp("it did not finish in time");
}

internal sealed class PendingSkip(LogIndex entry, bool isConfirmed) : PendingRepair
{
    /// <summary>A request to skip the later entries that fail in the same way, too.</summary>
    public PendingSkip(LogIndex entry, string confirmation)
        : this(entry, isConfirmed: false) => Confirmation = confirmation;

    public LogIndex Entry => entry;

    public bool IsConfirmed => isConfirmed;

    /// <summary>Null for a single entry. Otherwise the words that name the entries, or anything else to only show them.</summary>
    public string? Confirmation { get; }
}

internal sealed class PendingRebuild : PendingRepair
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);
}
