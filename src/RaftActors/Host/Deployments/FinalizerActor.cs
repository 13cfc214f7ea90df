using Akka.Actor;
using Akka.Event;
using RaftActors.Features;
using RaftActors.Features.Deployments;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host.Deployments;

/// <summary>Runs this node's <see cref="Finalizer"/>, and carries out its effects.</summary>
[LogCategory("RaftActors.Versions")]
internal sealed class FinalizerActor : UntypedActor, IWithTimers
{
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<FeatureRequest, TaskCompletionSource<RepairAnswer>> _requests = [];
    private readonly NodeEnvironment _environment;
    private readonly LocalBuilds _builds;
    private readonly NodeSurvey _survey;
    private readonly Finalizer _finalizer;

    public FinalizerActor(RaftStreams streams, NodeEnvironment environment)
    {
        (_environment, _builds) = (environment, streams.Builds);
        _survey = new NodeSurvey(streams, environment);

        // Tests give all nodes the same seed.
        long id = (long)environment.Randomness.Next() ^ streams.NodeId.Value;
        _finalizer = new Finalizer(_survey, environment.Settings.StreamDefaults.ToFeatureOptions(), id);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new FinalizerActor(streams, environment)).WithDispatcher(HoconNames.Consensus);

    protected override void OnReceive(object message)
    {
        try
        {
            _finalizer.Step(_environment.Clock.Now, InputOf(message));
        }
        catch (Exception e)
        {
            // The supervisor would stop this actor, and no deployment would be finalized any more.
            LogLines.NotHandled(_log, e, message.GetType());
            _finalizer.RetryLater();
        }

        while (_finalizer.TakeEffect() is { } effect)
        {
            Run(effect);
        }
    }

    private IFeatureInput InputOf(object message)
    {
        if (message is not FinalizeRequest wanted)
        {
            return ((ForFinalizer)message).Input;
        }

        FinalizationRequest request = new(wanted.Timeout);
        _requests.Add(request, wanted.Answer);
        return request;
    }

    private void Run(FeatureEffect effect)
    {
        switch (effect)
        {
            case SendVia send:
                _survey.Find(send.Via)?.Gate.Channels?.GetValueOrDefault(send.To)?.Tell(send.Envelope);
                break;
            case FeatureEffect.StartTimer start:
                Timers.StartSingleTimer(start.Elapsed.Timer, new ForFinalizer(start.Elapsed), start.Delay);
                break;
            case FeatureEffect.CancelTimer cancel:
                Timers.Cancel(cancel.Timer);
                break;
            case TellLeaders tell:
                _builds.TellLeaders(tell.Due);
                break;
            case LearnDecision learn:
                _builds.Learn(learn.Committed);
                break;
            case ShowObstacle obstacle:
                _builds.WaitsFor = obstacle.WaitsFor;
                break;
            case ShowBlockingNodes blocking:
                _builds.Blockage = blocking.Nodes.Count == 0
                    ? null
                    : new(blocking.Nodes, _builds.Blockage?.Since ?? _environment.Clock.Now);
                break;
            case FeatureEffect.Answer answer:
                _requests.Remove(answer.Request, out TaskCompletionSource<RepairAnswer>? waiting);
                waiting?.TrySetResult(RepairAnswer.Of(answer.Result, null));
                break;
            case FeatureEffect.WriteLog line:
                FeatureLogLines.Write(_log, line);
                break;
        }
    }
}
