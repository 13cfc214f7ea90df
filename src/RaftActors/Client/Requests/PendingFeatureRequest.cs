using RaftActors.Features;

namespace RaftActors.Internal.Client.Requests;

/// <summary>What the node needs of a client that waits for a feature.</summary>
internal interface IPendingFeatureRequest
{
    FeatureRequest Request { get; }

    bool IsAnswered { get; }

    void MarkMayTakeEffect();

    void Complete(FeatureAnswer answer, string? leaderAddress);
}

/// <summary>A request for a feature, and how its answer, with the leader's address, becomes the client's.</summary>
internal sealed class PendingFeatureRequest<TAnswer>(FeatureRequest request, Func<FeatureAnswer, string?, TAnswer> convert)
    : PendingRequest<TAnswer>, IPendingFeatureRequest
{
    private volatile bool _mayTakeEffect;

    public FeatureRequest Request => request;

    public void MarkMayTakeEffect() => _mayTakeEffect = true;

    public void Complete(FeatureAnswer answer, string? leaderAddress) => Answer(convert(answer, leaderAddress));

    public override void Abandon(string reason, RefusalCode code) =>
        Complete(new FeatureAnswer(_mayTakeEffect ? RequestOutcome.Unknown : RequestOutcome.Refused, reason), null);

    public override void TimeOut() => Abandon("it did not finish in time", RefusalCode.Stopping);
}
