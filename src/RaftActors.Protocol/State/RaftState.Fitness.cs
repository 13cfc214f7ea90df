namespace RaftActors.Protocol;

// How well this member could lead.
internal sealed partial class RaftState
{
    /// <summary>
    /// The time until which this member counts as impaired, because it could not read what a follower needed. It avoids leading until then.
    /// </summary>
    private TimeSpan _impairedUntil = TimeSpan.MinValue;

    /// <summary>
    /// True once the state machine's state must not be served any more, for example because it has diverged. It may still apply entries.
    /// </summary>
    private bool _servingEnded;

    /// <summary>
    /// How well this member could serve as leader. Leaders use it to choose a successor, and to decide when they need one.
    /// </summary>
    public Fitness Fitness
    {
        get
        {
            if (!CanServe || IsShuttingDown)
            {
                return Fitness.Stopped;
            }

            return IsImpaired ? Fitness.Impaired : Fitness.Fit;
        }
    }

    /// <summary>True if this member could serve clients: its state machine runs, and has not diverged.</summary>
    public bool CanServe => !_applyingEnded && !_servingEnded;

    /// <summary>True once this member's shutdown has begun. It still serves, but transfers leadership away and campaigns last.</summary>
    public bool IsShuttingDown { get; set; }

    /// <summary>How much disk space is left, as the runtime last reported. A member with a full disk avoids leading.</summary>
    public DiskSpace DiskSpace { get; set; }

    /// <summary>
    /// True for a while after this member, as leader, repeatedly failed to read what a follower needed. It avoids leading meanwhile.
    /// </summary>
    public bool IsImpaired => Now < _impairedUntil;

    /// <summary>
    /// True while the runtime reports this node's disk as clearly slower than those of other voters. The member then avoids leading.
    /// </summary>
    public bool HasSlowDisk { get; set; }

    /// <summary>Records that the state machine's state must not be served any more, so that this member avoids leading.</summary>
    public void EndServing() => _servingEnded = true;

    /// <summary>
    /// Marks this member as impaired, so that it avoids leading, for <paramref name="duration"/> from now. Zero ends the impairment.
    /// </summary>
    public void Impair(TimeSpan duration) => _impairedUntil = Now + duration;
}
