using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Common;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Streams;

/// <summary>
/// Decides for the whole cluster that a deployment is finalized. While a leader on this node awaits that, or an operator asks, it polls all
/// nodes, once for each node and not for each stream. It also answers the polls of others.
/// </summary>
/// <remarks>
/// It keeps no decision. One that no stream commits at once is forgotten, so it cannot take effect in the middle of a later rollback.
/// </remarks>
internal sealed class FinalizerActor : UntypedActor, IWithTimers
{
    private const int MaxRoutes = 1024;

    /// <summary>In election timeouts. A hold can last for days, and whatever ends it starts a poll anyway.</summary>
    private const int PauseWhileHeld = 15;

    private readonly NodeEnvironment _environment;
    private readonly NodeSurvey _survey;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly long _id;
    private readonly Dictionary<long, NodeReport> _reports = [];
    private readonly Dictionary<long, (long Round, StreamLink Link, NodeId From)> _routes = [];
    private readonly List<OpenRequest> _requests = [];
    private StreamSettings _settings;
    private long _round;
    private TimeSpan? _startedAt;
    private TimeSpan _pause;
    private TimeSpan _releasedUntil;
    private string _waitsFor = "";

    public FinalizerActor(RaftStreams streams, NodeEnvironment environment)
    {
        _environment = environment;
        _survey = new NodeSurvey(streams, environment);
        _settings = environment.Settings.StreamDefaults;

        // Tests give all nodes the same seed.
        _id = (long)environment.Randomness.Next() ^ streams.NodeId.Value;
    }

    private enum Signal
    {
        Soon,
        Again,
        RoundOver,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private TimeSpan Now => _environment.Clock.Now;

    private bool IsPolling => Timers.IsTimerActive(Signal.RoundOver);

    public static Props Props(RaftStreams streams, NodeEnvironment environment) =>
        ActorProps.Of(() => new FinalizerActor(streams, environment)).WithDispatcher(NodeEnvironment.Consensus);

    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            // The supervisor would stop this actor, and no deployment would be finalized any more.
            LogLines.NotHandled(_log, e, message.GetType());
            Timers.StartSingleTimer(Signal.Again, Signal.Again, _settings.ElectionTimeoutMax);
        }
    }

    // Term 0 has no leader, and release 0.3.0 ignores a poll that does not come from its leader.
    private static void Send(StreamLink link, NodeId to, DeploymentMessage message) =>
        link.Gate.Channels?.GetValueOrDefault(to)?.Tell(new ReplicaEnvelope(link.Self, Term.Zero, message));

    private void Handle(object message)
    {
        switch (message)
        {
            case FinalizeRequest request:
                _requests.Add(new OpenRequest(request.Answer, Now + request.Timeout));
                PollSoon();
                break;
            case DecisionWanted:
                PollSoon();
                break;
            case DeploymentFrame { Message: DeploymentPoll poll } frame when poll.Origin != _id:
                OnPoll((StreamLink)frame.Stream, frame.From, poll);
                break;
            case DeploymentFrame { Message: DeploymentReport report }:
                OnReport(report);
                break;
            case Signal.Soon or Signal.Again:
                Poll();
                break;
            case Signal.RoundOver:
                Conclude(new DeploymentVerdict(_reports.Values));
                break;
        }
    }

    /// <summary>Many streams may ask at once. They share a round.</summary>
    private void PollSoon()
    {
        _pause = TimeSpan.Zero;
        if (_startedAt + _settings.HeartbeatInterval - Now is not { } wait || wait <= TimeSpan.Zero)
        {
            Poll();
        }
        else if (!Timers.IsTimerActive(Signal.Soon))
        {
            Timers.StartSingleTimer(Signal.Soon, Signal.Soon, wait);
        }
    }

    private void Poll()
    {
        Timers.CancelAll();
        StreamLink[] declared = [.. _survey.Declared];
        StreamLink? waiting = declared.FirstOrDefault(link => _survey.BuildOf(link) is { AwaitsDecision: true });
        if (waiting is null && _requests.Count == 0)
        {
            return;
        }

        _settings = (waiting ?? declared.FirstOrDefault())?.Settings ?? _settings;
        _startedAt = Now;
        _reports.Clear();
        Timers.StartSingleTimer(Signal.RoundOver, Signal.RoundOver, _settings.ElectionTimeoutMin);
        Spread(new DeploymentPoll(_id, ++_round, _requests.Exists(request => request.HasReleased), _waitsFor, []));
        ConcludeIfComplete();
    }

    /// <summary>Sends the poll to each node that shares a stream with this one and has not been asked.</summary>
    private void Spread(DeploymentPoll poll)
    {
        var nodes = _survey.Declared
            .Select(link => (Link: link, Build: _survey.BuildOf(link)))
            .Where(own => own.Build is { Health: not StreamHealth.Removed })
            .SelectMany(own => own.Build!.Membership.Members.Concat(own.Build.Membership.Outgoing).Select(member =>
                (Name: $"{member.Id} {member.Address}", own.Link, member.Id, MayBeOld: own.Build.Unconfirmed.Contains(member.Id))))
            .GroupBy(way => way.Name, StringComparer.Ordinal)
            .Where(node => !poll.Asked.Contains(node.Key))
            .ToArray();
        ImmutableArray<string> asked = [.. poll.Asked, .. nodes.Select(node => node.Key)];
        foreach (var ways in nodes.Where(node => !node.Any(way => way.MayBeOld)).Select(node => node.ToArray()))
        {
            // In turn, because the other node may not run every stream that it should.
            var way = ways[(ulong)poll.Round % (ulong)ways.Length];
            Send(way.Link, way.Id, poll with { Asked = asked });
        }
    }

    private void OnPoll(StreamLink link, NodeId from, DeploymentPoll poll)
    {
        if (_routes.TryGetValue(poll.Origin, out var route) && route.Round == poll.Round)
        {
            return;
        }

        if (_routes.Count >= MaxRoutes)
        {
            _routes.Clear();
        }

        _routes[poll.Origin] = (poll.Round, link, from);
        Send(link, from, new DeploymentReport(poll.Origin, poll.Round, _id, _survey.Take()));
        Spread(poll);
        if (poll.WaitsFor.Length > 0)
        {
            _environment.Builds.WaitsFor = poll.WaitsFor;
        }

        if (poll.IsReleased)
        {
            // The leaders here need a decision of this node, from answers that are as fresh as without a hold.
            _releasedUntil = Now + link.Settings.ElectionTimeoutMax;
            if (!IsPolling)
            {
                PollSoon();
            }
        }
    }

    private void OnReport(DeploymentReport report)
    {
        _environment.Builds.Learn(report.Node.Latest);
        if (report.Origin != _id)
        {
            if (_routes.TryGetValue(report.Origin, out var route) && route.Round == report.Round)
            {
                Send(route.Link, route.From, report);
            }
        }
        else if (report.Round == _round && IsPolling)
        {
            _reports[report.Reporter] = report.Node;
            ConcludeIfComplete();
        }
    }

    private void ConcludeIfComplete()
    {
        _reports[_id] = _survey.Take();
        if (new DeploymentVerdict(_reports.Values) is { IsComplete: true } verdict)
        {
            Conclude(verdict);
        }
    }

    private void Conclude(DeploymentVerdict verdict)
    {
        Timers.Cancel(Signal.RoundOver);
        bool isReleased = _requests.Count > 0 || Now < _releasedUntil;
        bool isHeld = verdict.IsHeld && !isReleased;
        bool decides = verdict.Gap != BuildGap.None && !verdict.IsBlocked && !isHeld;
        if (decides)
        {
            _environment.Builds.TellLeaders(new FinalizationDue(verdict.Decide(), _startedAt!.Value + _settings.ElectionTimeoutMin * 2));
        }

        _requests.RemoveAll(request => request.TryAnswer(verdict, decides, Now));
        string waitsFor = verdict.IsBlocked || verdict.IsHeld ? verdict.Describe(isReleased: false) : "";
        bool waitsForOperator = isHeld && !verdict.IsBlocked;
        if (waitsForOperator && waitsFor != _waitsFor)
        {
            FinalizationLogLines.Held(_log, waitsFor);
        }

        // The next poll brings a changed text to the other nodes.
        _pause = _requests.Count > 0 || (waitsForOperator && waitsFor != _waitsFor) ? _settings.HeartbeatInterval
            : waitsForOperator ? _settings.ElectionTimeoutMax * PauseWhileHeld
            : TimeSpan.FromTicks(Math.Clamp(_pause.Ticks * 2, _settings.HeartbeatInterval.Ticks, _settings.ElectionTimeoutMax.Ticks));
        _waitsFor = waitsFor;
        _environment.Builds.WaitsFor = waitsFor.Length > 0 ? waitsFor : null;
        Timers.StartSingleTimer(Signal.Again, Signal.Again, _pause);
    }

    private sealed class OpenRequest(TaskCompletionSource<RepairAnswer> answer, TimeSpan deadline)
    {
        /// <summary>Streams may have been finalized on its behalf.</summary>
        public bool HasReleased { get; private set; }

        public bool TryAnswer(DeploymentVerdict verdict, bool isDecided, TimeSpan now)
        {
            HasReleased |= isDecided;
            if (verdict.IsFinalized)
            {
                string reason = HasReleased ? "the deployment is finalized" : "there is nothing to finalize";
                answer.TrySetResult(new RepairAnswer(RepairOutcome.Done, reason));
            }
            else if (verdict.NeedsOperator || now >= deadline)
            {
                string reason = verdict.Describe(isReleased: true);
                answer.TrySetResult(HasReleased
                    ? new RepairAnswer(RepairOutcome.Unknown, $"finalization has begun, but is not complete: {reason}")
                    : new RepairAnswer(RepairOutcome.Refused, $"the deployment cannot be finalized now: {reason}"));
            }

            return answer.Task.IsCompleted;
        }
    }
}
