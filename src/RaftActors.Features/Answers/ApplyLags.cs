namespace RaftActors.Features.Answers;

/// <summary>On the leader: a committed entry has waited too long for the state machine. The host repeats it while that lasts.</summary>
internal sealed record ApplyLags : IFeatureInput
{
    /// <summary>How long is too long.</summary>
    public static TimeSpan After(TimeSpan heartbeatInterval) => heartbeatInterval / 2;
}
