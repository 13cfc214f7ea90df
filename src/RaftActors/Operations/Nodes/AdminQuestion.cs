using System.Globalization;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Administration;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Remoting;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// Sends one request to a node, and completes <c>answer</c> with the reply or a <see cref="NodeUnreachableException"/>. A change may take
/// a minute, so it watches the node and the connection meanwhile, and fails as soon as either is lost, before the timeout.
/// </summary>
internal sealed class AdminQuestion(
    ActorSelection node, Address peer, string verb, TimeSpan timeout, TaskCompletionSource<AdminReply> answer, TimeSpan minWait)
    : UntypedActor, IWithTimers
{
    /// <summary>How long a connected node may be silent, unless <c>minWait</c> is longer.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(5);

    private const string Unknown = "the outcome is unknown: the command may have been executed";

    private static readonly TimeSpan SignOfLifeEvery = TimeSpan.FromSeconds(1);

    // The silence is counted from the last sign of life, which is up to one interval older.
    private readonly TimeSpan _maxSilence = minWait + SignOfLifeEvery > LongestSilence ? minWait + SignOfLifeEvery : LongestSilence;

    private IActorRef _answering = ActorRefs.Nobody;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        RemotingEvents.Subscribe(Context.System, Self);
        Timers.StartSingleTimer(Signal.Deadline, Signal.Deadline, timeout);
        Timers.StartPeriodicTimer(Signal.AskForLife, Signal.AskForLife, SignOfLifeEvery);
        HasSpoken();
        node.Tell(new AdminRequest(verb), Self);
        node.Tell(new Identify(verb), Self);
    }

    protected override void PostStop()
    {
        RemotingEvents.Unsubscribe(Context.System, Self);
        answer.TrySetException(new NodeUnreachableException($"This actor system ended before {peer} answered; {Unknown}."));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case AdminReply reply:
                answer.TrySetResult(reply);
                Context.Stop(Self);
                break;
            case ActorIdentity identity:
                Identified(identity.Subject);
                break;
            case Signal.AskForLife:
                node.Tell(new Identify(verb), Self);
                break;
            case Signal.Silence:
                GiveUp($"{peer} has been silent for {Seconds(_maxSilence)} s");
                break;
            case Signal.Deadline:
                GiveUp($"{peer} did not answer within {Seconds(timeout)} s");
                break;
            case RemotingLifecycleEvent change when RemotingEvents.Interpret(change, peer) == PeerConnectionChange.Lost:
                GiveUp($"the connection to {peer} was lost before there was an answer");
                break;
        }
    }

    /// <summary>A node that was started again has another incarnation of the actor, which knows nothing of the request.</summary>
    private void Identified(IActorRef? subject)
    {
        bool isKnown = !_answering.IsNobody();
        if (isKnown && subject?.Path.Uid != _answering.Path.Uid)
        {
            GiveUp(subject is null ? $"{peer} terminated before it answered" : $"{peer} was restarted before it answered");
        }
        else if (subject is not null)
        {
            _answering = subject;
            HasSpoken();
        }
    }

    private void HasSpoken() => Timers.StartSingleTimer(Signal.Silence, Signal.Silence, _maxSilence);

    private void GiveUp(string reason)
    {
        answer.TrySetException(new NodeUnreachableException($"{reason}; {Unknown}."));
        Context.Stop(Self);
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("0.#", CultureInfo.InvariantCulture);

    private enum Signal
    {
        AskForLife,
        Silence,
        Deadline,
    }
}
