namespace RaftActors.Protocol;

// How well this member could lead.
internal sealed partial class RaftState
{
    private TimeSpan _impairedUntil = TimeSpan.MinValue;
    private bool _servingEnded;

    public Fitness Fitness => !CanServe || IsShuttingDown ? Fitness.Stopped : IsImpaired ? Fitness.Impaired : Fitness.Fit;

    /// <summary>Its state machine runs, and has not diverged.</summary>
    public bool CanServe => !_applyingEnded && !_servingEnded;

    /// <summary>It still serves, but not for long.</summary>
    public bool IsShuttingDown { get; set; }

    public DiskSpace DiskSpace { get; set; }

    public bool IsImpaired => Now < _impairedUntil;

    /// <summary>See <see cref="RaftInput.DiskSpeedChanged"/>.</summary>
    public bool HasSlowDisk { get; set; }

    public void EndServing() => _servingEnded = true;

    public void Impair(TimeSpan duration) => _impairedUntil = Now + duration;
}
