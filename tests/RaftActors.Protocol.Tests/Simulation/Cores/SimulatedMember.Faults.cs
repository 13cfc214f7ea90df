namespace RaftActors.Protocol.Tests.Simulation;

// What can be done to one member: its disk, its clock, its power.
internal sealed partial class SimulatedMember
{
    private readonly double _clockRate;
    private readonly TimeSpan _clockSkew;
    private TimeSpan _pausedUntil;
    private TimeSpan _stoodStill;
    private bool _failNextWrite;
    private int _crashAfter = -1;

    /// <summary>Whether the process is paused.</summary>
    public bool IsPaused => _pausedUntil > _cluster.Time.Now;

    /// <summary>How long it has been paused in total so far.</summary>
    public TimeSpan StoodStill => IsPaused ? _stoodStill - (_pausedUntil - _cluster.Time.Now) : _stoodStill;

    /// <summary>Whether every write fails.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>The next write fails, and with it the member.</summary>
    public void FailNextWrite()
    {
        Record("next write fails");
        _failNextWrite = true;
    }

    /// <summary>Makes the disk full, or frees it again.</summary>
    public void FillDisk(bool isFull)
    {
        Record(isFull ? "disk is full" : "disk has space again");
        IsDiskFull = isFull;
    }

    /// <summary>The disk takes this much longer than usual.</summary>
    public void SlowDisk(TimeSpan by)
    {
        Record($"disk takes {by.TotalMilliseconds:F0} ms longer");
        DiskDelay = by;
    }

    /// <summary>Pauses the process; whatever becomes due meanwhile happens when it resumes.</summary>
    public void Pause(TimeSpan duration)
    {
        Record($"pauses for {duration.TotalMilliseconds:F0} ms");
        TimeSpan now = _cluster.Time.Now;
        TimeSpan until = now + duration;
        if (until > _pausedUntil)
        {
            _stoodStill += until - (IsPaused ? _pausedUntil : now);
            _pausedUntil = until;
        }
    }

    /// <summary>Power fails after so many more effects were carried out, wherever in a step that is.</summary>
    public void CrashAfterEffects(int count)
    {
        Record($"will crash after {count} effects");
        _crashAfter = count;
    }

    internal void Heal()
    {
        DiskDelay = TimeSpan.Zero;
        ApplyDelay = TimeSpan.Zero;
        IsDiskFull = false;
        _failNextWrite = false;
        _crashAfter = -1;
        _pausedUntil = TimeSpan.Zero;
        RestoreFitness();
    }

    private void Record(string what) => _cluster.Recorder?.Add(TraceKind.Fault, Id, NodeId.None, what);
}
