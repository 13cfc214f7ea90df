namespace RaftActors.Features;

/// <summary>A request of an operator or a client. It ends with <see cref="FeatureEffect.Answer"/> or <see cref="RequestEnded"/>.</summary>
internal abstract class FeatureRequest : IFeatureInput;

/// <summary>The host has answered the request itself, usually because its time is up.</summary>
internal sealed record RequestEnded(FeatureRequest Request) : IFeatureInput;

/// <summary>How a request ended. The numbers are those of the public <c>RepairOutcome</c>.</summary>
internal enum RequestOutcome
{
    Unknown = 0,
    Done = 1,
    Refused = 2,
    Unconfirmed = 3,
}

/// <summary>The answer to a request. The reason is for people.</summary>
internal record FeatureAnswer(RequestOutcome Outcome, string Reason)
{
    /// <summary>Only the leader can serve the request.</summary>
    public bool NeedsLeader { get; init; }
}
