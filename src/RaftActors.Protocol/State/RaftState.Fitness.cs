namespace RaftActors.Protocol;

// How well this member could lead.
internal sealed partial class RaftState
{
    private TimeSpan _impairedUntil = TimeSpan.MinValue;

    public Fitness Fitness => _applyingEnded ? Fitness.Stopped : IsImpaired ? Fitness.Impaired : Fitness.Fit;

    public bool IsImpaired => Now < _impairedUntil;

    /// <summary>The state machine has not yet applied all that it was given.</summary>
    public bool HasBacklog => AppliedIndex < HandedOver;

    public void Impair(TimeSpan duration) => _impairedUntil = Now + duration;

    public void ClearImpairment() => _impairedUntil = TimeSpan.MinValue;
}
