namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The causes that allow the <see cref="OnCall"/> operator to act. Without one, the service has to return by itself.</summary>
internal sealed class Incidents
{
    public bool HasBadCommand { get; set; }

    /// <summary>A member has ended abruptly after a bad command, which it may have been deciding about as the leader.</summary>
    public bool HasLostDecision { get; private set; }

    /// <summary>This step has sent a command that hangs or kills the process, without a script for it.</summary>
    public bool HasFatalCommand { get; set; }

    public void OnMemberLost() => HasLostDecision |= HasBadCommand;
}
