using Akka.Actor;

namespace RaftActors.Internal.Network.Frames;

/// <summary>
/// Switches bundles on towards one node when it shares several streams with this one and is ready for them. A node shows that by having
/// the actor <see cref="ActorName"/>.
/// </summary>
internal sealed class BundleNegotiation(Address node, FrameBundler bundler, IActorContext context, ITimerScheduler timers)
{
    /// <summary>Below <c>/system</c>. Part of the wire format.</summary>
    public const string ActorName = "raft-bundles";

    // A node's port opens before its extension is there, so a "no" is not final. It is asked less and less often.
    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromSeconds(10);

    private TimeSpan _retry;

    // Answers to earlier questions may be from a process that is gone.
    private long _question;

    /// <summary>The connection or its use has changed, and another process may be there now.</summary>
    public void Restart(bool isWanted)
    {
        bundler.SetEnabled(false);
        _question++;
        _retry = FirstRetry;
        timers.Cancel(this);
        if (isWanted)
        {
            Ask();
        }
    }

    /// <summary>Asks the node. This object comes back to the owning actor as the message that it is time to ask again.</summary>
    public void Ask()
    {
        context.ActorSelection(new RootActorPath(node) / "system" / ActorName).Tell(new Identify(_question), context.Self);
        timers.StartSingleTimer(this, this, _retry);
        _retry = _retry * 2 < LongestRetry ? _retry * 2 : LongestRetry;
    }

    public void OnAnswer(long question)
    {
        if (question == _question)
        {
            timers.Cancel(this);
            bundler.SetEnabled(true);
        }
    }
}
