using System.Collections.Immutable;
using RaftActors.Features.Messaging;
using RaftActors.Features.Migrations;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Deployments;

/// <summary>
/// Decides for the whole cluster that a deployment is finalized. Each node has one. While a leader on the node awaits that decision, or an
/// operator asks, it polls all nodes, once for each node and not for each stream. It also answers the polls of others.
/// </summary>
/// <remarks>
/// It keeps no decision. One that no stream commits at once is forgotten, so it cannot take effect in the middle of a later rollback.
/// No node knows all others, so its question spreads from node to node.
/// </remarks>
internal sealed class Finalizer : EffectQueue
{
    private const int MaxRoutes = 1024;

    /// <summary>In election timeouts. A hold can last for days, and whatever ends it starts a poll anyway.</summary>
    private const int PauseWhileHeld = 15;

    /// <summary>In election timeouts. A node without a leader that waits polls only for its health.</summary>
    private const int PauseOfFollowers = 5;

    private readonly INodeSurvey _survey;
    private readonly long _id;
    private readonly Poll<long, NodeReport> _poll;
    private readonly Dictionary<long, (long Round, NodeMember Via, NodeId From)> _routes = [];
    private readonly List<OpenRequest> _requests = [];
    private readonly HashSet<(NodeId Node, string Reason)> _lifted = [];
    private readonly FeatureTimer _soon;
    private readonly FeatureTimer _again;
    private FeatureOptions _options;
    private long _round;
    private TimeSpan _now;
    private TimeSpan? _startedAt;
    private TimeSpan _pause;
    private TimeSpan _releasedUntil;
    private string _waitsFor = "";

    /// <param name="survey">Its node.</param>
    /// <param name="defaults">The settings while the node has no stream.</param>
    /// <param name="id">A random number.</param>
    public Finalizer(INodeSurvey survey, FeatureOptions defaults, long id)
    {
        (_survey, _options, _id) = (survey, defaults, id);
        (_soon, _again) = (new FeatureTimer(this, Poll), new FeatureTimer(this, Poll));
        _poll = new Poll<long, NodeReport>(this, reporter => reporter != id);
    }

    public void Step(TimeSpan now, IFeatureInput input)
    {
        _now = now;
        switch (input)
        {
            case FinalizationRequest request:
                _requests.Add(new OpenRequest(request, now));
                PollSoon();
                break;
            case DecisionWanted:
                PollSoon();
                break;
            case FollowerIsAhead when !_again.IsRunning && !_soon.IsRunning && !_poll.IsWaiting:
                _again.Start(_options.ElectionTimeoutMax * PauseOfFollowers);
                break;
            case DeploymentReceived { Message: DeploymentPoll poll } received when poll.Origin != _id:
                OnPoll(received.Via, received.From, poll);
                break;
            case DeploymentReceived { Message: DeploymentReport report }:
                OnReport(report);
                break;
            case TimerElapsed elapsed:
                elapsed.Timer.OnElapsed(elapsed.Generation);
                break;
        }
    }

    /// <summary>A step has thrown, and may have left no timer running.</summary>
    public void RetryLater() => _again.Start(_options.ElectionTimeoutMax);

    /// <summary>Many streams may ask at once. They share a round.</summary>
    private void PollSoon()
    {
        _pause = TimeSpan.Zero;
        if (_startedAt + _options.HeartbeatInterval - _now is not { } wait || wait <= TimeSpan.Zero)
        {
            Poll();
        }
        else if (!_soon.IsRunning)
        {
            _soon.Start(wait);
        }
    }

    private void Poll()
    {
        _soon.Cancel();
        _again.Cancel();
        _poll.End();
        NodeMember[] members = [.. _survey.Members];
        NodeMember? waiting = members.FirstOrDefault(member => member.AwaitsDecision);
        bool isForHealth = waiting is null && _requests.Count == 0;
        if (isForHealth && !members.Any(member => member.IsAhead))
        {
            Emit(new ShowBlockingNodes([]));
            return;
        }

        _options = (waiting ?? members.FirstOrDefault())?.Options ?? _options;
        _startedAt = _now;
        _poll.Begin(++_round);

        // Polls for health are rare, so their text would be older than the one that it replaces.
        DeploymentPoll question = new(_id, _round, _requests.Exists(request => request.HasReleased), isForHealth ? "" : _waitsFor, []);

        // This node's own report is taken with each of the others, so that it is as fresh as the last of them.
        DeploymentVerdict verdict = new([]);
        _poll.AskOnce(
            () => Spread(question),
            _options.ElectionTimeoutMin,
            () => (verdict = new DeploymentVerdict([_survey.Take(), .. _poll.Reports.Values])).IsComplete,
            () => Conclude(verdict, isForHealth));
    }

    /// <summary>Sends the poll to each node that shares a stream with this one and has not been asked.</summary>
    private void Spread(DeploymentPoll poll)
    {
        var nodes = _survey.Members
            .SelectMany(own => own.Membership.Members.Concat(own.Membership.Outgoing).Select(member =>
                (Name: $"{member.Id} {member.Address}", Via: own, member.Id)))
            .GroupBy(route => route.Name, StringComparer.Ordinal)
            .Where(node => !poll.Asked.Contains(node.Key))
            .ToArray();
        ImmutableArray<string> asked = [.. poll.Asked, .. nodes.Select(node => node.Key)];
        foreach (var routes in nodes.Select(node => node.ToArray()))
        {
            // In turn, because the other node may not run every stream that it should.
            var route = routes[(ulong)poll.Round % (ulong)routes.Length];
            if (route.Id != route.Via.Self)
            {
                Emit(new SendVia(route.Via, route.Id, poll with { Asked = asked }));
            }
        }
    }

    private void OnPoll(NodeMember via, NodeId from, DeploymentPoll poll)
    {
        if (_routes.TryGetValue(poll.Origin, out var route) && route.Round == poll.Round)
        {
            return;
        }

        if (_routes.Count >= MaxRoutes)
        {
            _routes.Clear();
        }

        _routes[poll.Origin] = (poll.Round, via, from);
        Emit(new SendVia(via, from, new DeploymentReport(poll.Origin, poll.Round, _id, _survey.Take())));
        Spread(poll);
        if (poll.WaitsFor.Length > 0)
        {
            Emit(new ShowObstacle(poll.WaitsFor));
        }

        if (poll.IsReleased)
        {
            // The leaders here need a decision of this node, from answers that are as fresh as without a hold.
            _releasedUntil = _now + via.Options.ElectionTimeoutMax;
            Emit(new TellLeaders(new MigrationRetryWanted()));
            if (!_poll.IsWaiting)
            {
                PollSoon();
            }
        }
    }

    private void OnReport(DeploymentReport report)
    {
        Emit(new LearnDecision(report.Node.Latest));
        if (report.Origin != _id)
        {
            if (_routes.TryGetValue(report.Origin, out var route) && route.Round == report.Round)
            {
                Emit(new SendVia(route.Via, route.From, report));
            }
        }
        else
        {
            _poll.Take(report.Reporter, report.Round, report.Node);
        }
    }

    private void Conclude(DeploymentVerdict verdict, bool isForHealth)
    {
        bool isMigrating = verdict.Migrations.AreUnderWay, isHeld = ReviewHolds(verdict);
        bool proceeds = verdict.Gap != BuildGap.None && verdict.MayMigrate && !isHeld;
        IFeatureInput? step = proceeds ? NextStep(verdict) : null;
        if (step is not null)
        {
            Emit(new TellLeaders(step));
        }

        _requests.RemoveAll(request => TryAnswer(request, verdict, step));
        if (proceeds && _requests.Count > 0)
        {
            Emit(new TellLeaders(new MigrationRetryWanted()));
        }

        string waitsFor = verdict.IsBlocked || verdict.IsHeld ? verdict.Describe(isReleased: isMigrating && !isHeld) : "";
        bool waitsForOperator = isHeld && verdict.IsManual && !verdict.IsBlocked;
        if (waitsForOperator && waitsFor != _waitsFor)
        {
            DeploymentLogLines.Held(this, waitsFor);
        }

        // The next poll brings a changed text to the other nodes.
        TimeSpan longest = isMigrating ? _options.ElectionTimeoutMin / 2 : _options.ElectionTimeoutMax;
        _pause = _requests.Count > 0 || (waitsForOperator && waitsFor != _waitsFor) ? _options.HeartbeatInterval
            : waitsForOperator ? _options.ElectionTimeoutMax * PauseWhileHeld
            : TimeSpan.FromTicks(Math.Max(Math.Min(_pause.Ticks * 2, longest.Ticks), _options.HeartbeatInterval.Ticks));
        _waitsFor = waitsFor;
        Emit(new ShowObstacle(waitsFor.Length > 0 ? waitsFor : null));
        Emit(new ShowBlockingNodes(verdict.BlockingNodes));
        if (!isForHealth || _requests.Count > 0)
        {
            _again.Start(_pause);
        }
        else if (verdict.Gap == BuildGap.Ahead && (!waitsForOperator || verdict.BlockingNodes.Count > 0))
        {
            // During a hold the leaders run the new build too, and their nodes report what gets in the way. They do not clear this node's
            // list of blocking nodes.
            _again.Start(_options.ElectionTimeoutMax * PauseOfFollowers);
        }
    }

    /// <summary>True if a hold is in force. A migration may outlast the operator's request, so what that has lifted stays lifted.</summary>
    private bool ReviewHolds(DeploymentVerdict verdict)
    {
        if (_requests.Count > 0 || _now < _releasedUntil)
        {
            _lifted.UnionWith(verdict.Holds);
            return false;
        }

        if (!verdict.Migrations.AreUnderWay && !verdict.Migrations.WithoutLeader.Any())
        {
            _lifted.Clear();
        }

        return verdict.IsHeld && !(verdict.Migrations.AreUnderWay && _lifted.IsSupersetOf(verdict.Holds));
    }

    /// <summary>The two phases: every stream migrates without committing, and only then comes the decision.</summary>
    private IFeatureInput NextStep(DeploymentVerdict verdict) =>
        verdict.Migrations.AreReady ? new FinalizationDue(verdict.Decide(), _startedAt!.Value + (_options.ElectionTimeoutMin * 2))
        : verdict.Migrations.HaveFailed ? new MigrationsOff()
        : new MigrationsDue(verdict.Migrations.Labels, verdict.Migrations.MayBegin(slowAfter: _options.LongestSilence));

    private bool TryAnswer(OpenRequest open, DeploymentVerdict verdict, IFeatureInput? step)
    {
        open.HasReleased |= step is not null;
        open.HasDecided |= step is FinalizationDue;
        if (verdict.IsFinalized)
        {
            Answer(open.Request, RequestOutcome.Done, open.HasReleased ? "the deployment is finalized" : "there is nothing to finalize");
            return true;
        }

        // An earlier failure says nothing: the operator may have repaired the data since.
        bool hasFailed = verdict.Migrations.HasFailedWithin(_now - open.Since);
        if (!verdict.NeedsOperator && !hasFailed && _now < open.Since + open.Request.Timeout)
        {
            return false;
        }

        string reason = verdict.Describe(isReleased: true);
        Answer(open.Request, open.HasDecided || (open.HasReleased && !hasFailed && step is not MigrationsOff)
            ? new(RequestOutcome.Unknown, $"finalization has begun, but is not complete: {reason}")
            : new(RequestOutcome.Refused, $"the deployment cannot be finalized now: {reason}"));
        return true;
    }

    private sealed record OpenRequest(FinalizationRequest Request, TimeSpan Since)
    {
        /// <summary>Streams may have been migrated or finalized on its behalf.</summary>
        public bool HasReleased { get; set; }

        public bool HasDecided { get; set; }
    }
}
