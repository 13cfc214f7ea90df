using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// The actor that provides the timer of a <see cref="RetryRunner"/>, stops the runner when it stops itself, and passes on calls that come
/// as messages. <see cref="SessionActor"/> adds an explicit session, and <see cref="StreamClientActor"/> adds remote members.
/// </summary>
/// <param name="handle">Null if nobody reaches the actor through one.</param>
internal abstract class RetryActor(RetryHandle? handle) : UntypedActor, IWithTimers
{
    /// <summary>The refusal for calls whose client has stopped, or whose actor system terminates.</summary>
    public static readonly ProposalRefused ShuttingDown = new(RefusalCode.Stopping, "the client was stopped, or its node is shutting down");

    /// <summary>The timer key and message that make this actor call <see cref="RetryRunner.OnTime"/>.</summary>
    private static readonly object Wake = new();

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The runner whose timer and lifetime this actor provides.</summary>
    protected abstract RetryRunner Runner { get; }

    /// <summary>What calls are told when the actor stops.</summary>
    protected virtual ProposalRefused WhyStopped => ShuttingDown;

    /// <summary>
    /// Starts an actor that retries calls on one local member, through elections and restarts of its node. Returns the handle for sending
    /// it calls.
    /// </summary>
    public static RetryHandle StartPinned(ActorSystem system, RaftStream stream) =>
        RetryHandle.Start(system, handle => ActorProps.Of(() => new Pinned(stream, handle)).WithMailbox(HoconNames.TwoLanes));

    /// <summary>
    /// Sets the timer when the runner asks for it, to between 1 ms and an hour, and wakes the runner when it elapses. Other messages go to
    /// <see cref="Handle"/>.
    /// </summary>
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

    /// <summary>Fails the open calls before a restart. Unlike a stop, this leaves the handle valid for the next incarnation.</summary>
    protected override void PreRestart(Exception reason, object message) =>
        Runner.Stop(
            new ProposalRefused(RefusalCode.Stopping, $"the client has failed, and restarts: {reason.FullMessage()}"), isFinal: false);

    /// <summary>Fails the open calls, and makes the runner and the handle refuse all later ones.</summary>
    protected override void PostStop()
    {
        ProposalRefused why = WhyStopped;
        Runner.Stop(why, isFinal: true);
        handle?.End(why);
    }

    /// <summary>Handles a message that does not concern the timer. By default, a call is submitted to the runner.</summary>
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

    /// <summary>The actor for a client that retries its calls on one member in this process, and never turns to another.</summary>
    private sealed class Pinned(RaftStream stream, RetryHandle handle) : RetryActor(handle)
    {
        /// <summary>The runner that retries calls on the one local member.</summary>
        protected override RetryRunner Runner { get; } = new PinnedRunner(stream) { Actor = Context.Self };
    }

    /// <summary>A runner that sends every attempt to one member in this process.</summary>
    private sealed class PinnedRunner(RaftStream stream)
        : RetryRunner(new RetryEngine(PolicyOf(stream.Link.Settings), members: null), stream.Clock)
    {
        protected override void Send(Attempt attempt) => SendTo(stream, attempt, attempt.Call.Data);

        /// <summary>Derives the timeout of an attempt and the longest backoff from the local member's timing settings.</summary>
        private static RetryPolicy PolicyOf(StreamSettings settings) =>
            new() { AttemptTimeout = settings.LongestSilence, MaxBackoff = settings.HeartbeatInterval };
    }
}
