using RaftActors.Features.Machines;

namespace RaftActors.Features.Comparison;

/// <summary>The node has started, and has read this from the snapshot store.</summary>
/// <param name="IsStoring">Verdicts can be stored.</param>
/// <param name="Verdict">Null if none is stored, or it cannot be read.</param>
/// <param name="IsUnreadable">The latter.</param>
internal sealed record VerdictRecovered(bool IsStoring, StoredVerdict? Verdict, bool IsUnreadable = false) : IFeatureInput;

/// <summary>Replace the stored verdict, or with null delete it, and answer with <see cref="VerdictWritten"/>.</summary>
internal sealed record StoreVerdict(StoredVerdict? Verdict) : FeatureEffect;

internal sealed record VerdictWritten(string? Failure) : IFeatureInput;

/// <summary>Serve nothing from this state and do not save it, but keep applying, so that it can be compared.</summary>
internal sealed record DoubtState(string Reason) : FeatureEffect;

/// <summary>Show in the status that this member's state is disputed.</summary>
/// <param name="Reason">Null when it no longer is.</param>
/// <param name="LacksMajority">The members' states differ, and no majority agrees. Otherwise only its replays are unreliable.</param>
internal sealed record ShowDispute(string? Reason, bool LacksMajority) : FeatureEffect;

/// <summary>This member has become disputed, or is no longer.</summary>
internal sealed record DisputeChanged(bool IsDisputed) : MachineRequest
{
    public override void Run(AppliedState state) => state.OnDisputeChanged(IsDisputed);
}
