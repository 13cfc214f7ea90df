namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Tells whether a fault may explain that a call of a library has failed or was slow.</summary>
internal sealed class Calm(Cluster cluster)
{
    // How long after a fault of known duration a call may still fail.
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(10);

    // The same for a disturbance whose end is only seen by looking.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);

    private TimeSpan _disturbedUntil = TimeSpan.MinValue;
    private TimeSpan _faultUntil = TimeSpan.MinValue;

    public bool HasFault => IsDisturbed || cluster.Incidents.HasLostContact
        || cluster.Past.HasFault(DateTimeOffset.UtcNow - Recovery, DateTimeOffset.UtcNow)
        || cluster.Running.Any(node => node.Machine!.IsKilled);

    private static TimeSpan Now => EventLoop.Current.Now;

    /// <summary>More is wrong than that one node is down, slow or frozen.</summary>
    private bool IsDisturbed =>
        cluster.Turmoil is not null || cluster.Running.Any(node => node.IsIsolated || node.FreeBytes < ServiceNode.DiskSize);

    /// <summary>To be called several times a second, so that no fault passes unseen.</summary>
    public void Observe()
    {
        if (IsDisturbed)
        {
            _disturbedUntil = Now + Settling;
        }

        if (HasFault || cluster.Nodes.Exists(node => !node.IsRunning))
        {
            _faultUntil = Now;
        }
    }

    /// <summary>Nothing was wrong from that time on.</summary>
    public bool HasLastedSince(TimeSpan start) => IsUndisturbedSince(start) && _faultUntil < start;

    /// <summary>From that time on, only the script of a step has stopped or impaired nodes.</summary>
    public bool IsUndisturbedSince(TimeSpan start)
    {
        Observe();
        return _disturbedUntil < start;
    }
}
