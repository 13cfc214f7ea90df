namespace RaftActors.Protocol;

// How well this member could lead.
internal sealed partial class RaftState
{
    private TimeSpan _impairedUntil = TimeSpan.MinValue;

    public Fitness Fitness => _applyingEnded ? Fitness.Stopped : Now < _impairedUntil ? Fitness.Impaired : Fitness.Fit;

    /// <summary>The state machine has not yet applied all that it was given.</summary>
    public bool HasBacklog => AppliedIndex < HandedOver;

    public void Impair(TimeSpan duration) => _impairedUntil = Now + duration;

    public void ClearImpairment() => _impairedUntil = TimeSpan.MinValue;
}
