using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// The timer and the lifetime of a <see cref="RetryRunner"/>, and the way to it for calls that come as messages.
/// <see cref="SessionActor"/> adds an explicit session, and <see cref="StreamClientActor"/> adds remote members.
/// </summary>
/// <param name="handle">Null if nobody reaches the actor through one.</param>
internal abstract class RetryActor(RetryHandle? handle) : UntypedActor, IWithTimers
{
    public static readonly ProposalRefused ShuttingDown = new(RefusalCode.Stopping, "the client was stopped, or its node is shutting down");

    private static readonly object Wake = new();

    public ITimerScheduler Timers { get; set; } = null!;

    protected abstract RetryRunner Runner { get; }

    /// <summary>What calls are told when the actor stops.</summary>
    protected virtual ProposalRefused WhyStopped => ShuttingDown;

    /// <summary>Retries calls on one local member, through elections and restarts of its node.</summary>
    public static RetryHandle StartPinned(ActorSystem system, RaftStream stream) =>
        RetryHandle.Start(system, handle => ActorProps.Of(() => new Pinned(stream, handle)).WithMailbox(HoconNames.TwoLanes));

    protected sealed override void OnReceive(object message)
    {
        if (message is RetryRunner.WakeAt wake)
        {
            double delay = Math.Clamp((wake.Time - Runner.Now).TotalMilliseconds, 1, 3_600_000);
            Timers.StartSingleTimer(Wake, Wake, TimeSpan.FromMilliseconds(delay));
        }
        else if (ReferenceEquals(message, Wake))
        {
            Runner.OnTime();
        }
        else
        {
            Handle(message);
        }
    }

    // The handle stays valid for the next incarnation.
    protected override void PreRestart(Exception reason, object message) =>
        Runner.Stop(
            new ProposalRefused(RefusalCode.Stopping, $"the client has failed, and restarts: {reason.FullMessage()}"), isFinal: false);

    protected override void PostStop()
    {
        ProposalRefused why = WhyStopped;
        Runner.Stop(why, isFinal: true);
        handle?.End(why);
    }

    protected virtual void Handle(object message)
    {
        if (message is RetryableCall call)
        {
            Runner.Submit(call);
        }
        else
        {
            Unhandled(message);
        }
    }

    private sealed class Pinned(RaftStream stream, RetryHandle handle) : RetryActor(handle)
    {
        protected override RetryRunner Runner { get; } = new PinnedRunner(stream) { Actor = Context.Self };
    }

    private sealed class PinnedRunner(RaftStream stream)
        : RetryRunner(new RetryEngine(PolicyOf(stream.Link.Settings), members: null), stream.Clock)
    {
        protected override void Send(Attempt attempt) => SendTo(stream, attempt, attempt.Call.Data);

        private static RetryPolicy PolicyOf(StreamSettings settings) =>
            new() { AttemptTimeout = settings.LongestSilence, MaxBackoff = settings.HeartbeatInterval };
    }
}
