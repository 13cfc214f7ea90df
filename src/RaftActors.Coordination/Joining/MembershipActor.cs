using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using RaftActors.Coordination.Downing;
using RaftActors.Coordination.Holder;

namespace RaftActors.Coordination.Joining;

/// <summary>Joins or founds the Akka.Cluster, and downs this node if it finds itself in a second one.</summary>
/// <remarks>
/// The one cluster is the one that has a quorum of the voters among its reachable members. While none has, it is that of the node that
/// holds the <em>cluster lock</em>. All its members wait in that lock's queue, so the lock is free only when none of them is left, and only
/// then can another node take it and found a cluster.
/// </remarks>
internal sealed class MembershipActor : UntypedActor, IWithTimers
{
    public const string Name = "raft-cluster";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalAtStart = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StartLasts = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan JoinEvery = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan JoinEveryWhileRecovering = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan JoinLasts = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WarnEvery = TimeSpan.FromSeconds(30);

    // The members of a cluster may not have taken the lock yet. So a free lock is left alone while a node is silent, and for longer while
    // one is in another cluster.
    private static readonly TimeSpan WaitForSilentNodes = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WaitForOtherCluster = TimeSpan.FromSeconds(10);

    private static readonly Tick Next = new();

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TimeSpan _startedAt = Now;
    private readonly Objections _objections = new();
    private readonly ClusterNode _node;
    private readonly VoterWatch _voters;
    private readonly bool _joins;
    private readonly KeptLock _lock;
    private readonly ClusterSurvey _survey;
    private readonly Predecessor? _predecessor;
    private readonly ClusterHistory _history;
    private ClusterEvent.CurrentClusterState _state = new();
    private bool _hasQuorum;

    // This node has founded its cluster, with the lock or as the first seed, and has not recorded that yet.
    private bool _isFounder;

    // This node has been known to be in the one cluster. Only an objection or the history ends that.
    private bool _isConfirmed;
    private int _joinAttempts;
    private TimeSpan _triedToJoinAt;
    private TimeSpan _joinedAt;
    private TimeSpan _warnAt = Now + WarnEvery;

    public MembershipActor(ClusterNode node, RaftLocks locks, VoterWatch voters, Predecessor? predecessor, bool joins)
    {
        string lockName = $"{Context.System.Name}-{Name}";
        (_node, _voters, _predecessor, _joins) = (node, voters, predecessor, joins);
        _lock = new KeptLock(locks, lockName);
        _survey = new ClusterSurvey(_cluster.System, locks, lockName);
        _history = new ClusterHistory(locks, _cluster.SelfUniqueAddress);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    private Address Own => _cluster.SelfAddress;

    private int Uid => _cluster.SelfUniqueAddress.Uid;

    private bool IsMember => !_state.Members.IsEmpty;

    /// <summary>The members that may never hear of this node, because all that knew of its join have died.</summary>
    private IEnumerable<Address> Doubted =>
        _cluster.SelfMember.Status is MemberStatus.Joining or MemberStatus.WeaklyUp && Now - _joinedAt >= JoinLasts
            ? _state.Reachable().Where(node => node != Own)
            : [];

    private bool IsStarting => (!_isConfirmed || _predecessor is { IsPending: true }) && Now - _startedAt < StartLasts;

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, typeof(ClusterEvent.MemberDowned), typeof(ClusterEvent.MemberUp));
        Self.Tell(Next);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick when !_cluster.IsTerminated:
                Timers.StartSingleTimer(Next, Next, IsStarting ? IntervalAtStart : Interval);
                _voters.Refresh();
                _predecessor?.Replace();
                _node.Actors.CheckIfDue(Now, isUrgent: Now - _startedAt < StartLasts || _state.Unreachable.Count > 0);
                _cluster.SendCurrentClusterState(Self);
                break;
            case ClusterEvent.CurrentClusterState state:
                _isFounder |= !IsMember && state.Members.Count == 1;
                (_joinedAt, _state) = (IsMember ? _joinedAt : Now, state);
                Step();
                break;
            case ClusterEvent.MemberUp:
                _cluster.SendCurrentClusterState(Self);
                break;
            case ClusterEvent.MemberDowned downed when _isConfirmed && downed.Member.Address != Own:
                _history.RecordDowning(downed.Member.UniqueAddress);
                break;
            case string text:
                OnMessage(ResolverMessage.Decode(text));
                break;
        }
    }

    private void Step()
    {
        _hasQuorum = _voters.IsQuorum(_state.Reachable());
        if (CoordinatedShutdown.Get(Context.System).ShutdownReason is not null)
        {
            return;
        }

        AskAmIMember(Doubted);
        Standing standing = _hasQuorum ? new Standing(IsConfirmed: true) : LookAround();
        _node.Standing = standing with { Unreachable = [.. _state.Unreachable.Where(ClusterStates.Stays).Select(m => m.Address)] };
        _isConfirmed |= standing.IsConfirmed;
        if (standing.IsConfirmed)
        {
            StayInCluster();
        }
        else if (Now >= _warnAt)
        {
            _warnAt = Now + WarnEvery;
            LogLines.NotInCluster(_log, standing.Reason);
        }
    }

    private void StayInCluster()
    {
        _lock.Queue();
        if (_isFounder)
        {
            _isFounder = false;
            _history.RecordFounding();
        }

        if (_history.WhyOutdated(_state, Now) is { } reason && _cluster.SelfMember.Stays())
        {
            LogLines.DownsItself(_log, reason);
            _cluster.Down(Own);
            Context.Stop(Self);
        }
    }

    private Standing LookAround()
    {
        _survey.ReadSessions(Now);
        Address[] voters = Outside(_voters.Current.Addresses.Union(_voters.Configured.Addresses));
        Address[] contacts = Outside(voters.Union(_survey.Live));
        _survey.Probe(_isConfirmed ? [] : contacts);
        Address[] members = [.. contacts.Where(n => _survey.PresenceOf(n) == Presence.Member).OrderBy(n => n != _survey.Holder)];
        if (IsMember)
        {
            IEnumerable<Address> holder = contacts.Union(_isConfirmed ? [] : _state.Reachable()).Where(node => node == _survey.Holder);
            AskAmIMember(voters.Intersect(members.Union(_survey.Live)).Union(holder));
            if (_objections.Latest(Now) is { } objector)
            {
                return new Standing(IsConfirmed: false, $"it is in a stray cluster, beside that of {objector}, and will shut down");
            }

            if (_isConfirmed || _lock.IsHeld)
            {
                return new Standing(IsConfirmed: true);
            }
        }
        else if (_joins && members.Length > 0)
        {
            return Join(members);
        }

        Standing standing = IsMember || _joins
            ? ClaimLock([.. Outside(contacts.Union(_survey.Listed)).Select(_survey.PresenceOf)])
            : new Standing(IsConfirmed: false, "it has not joined through the seed nodes or the bootstrap of the application");
        return standing with { AwaitsRollout = voters.Any(voter => _survey.PresenceOf(voter) == Presence.EarlierBuild) };
    }

    private Standing Join(Address[] members)
    {
        // A member that is exiting ignores all attempts.
        const int AttemptsPerMember = 4;
        Address target = members[_joinAttempts / AttemptsPerMember % members.Length];
        _lock.Release();

        // The first attempt only downs this node's predecessor, whose shards should not come to a node that still recovers.
        if (_joinAttempts == 0 || Now - _triedToJoinAt >= (_node.HasRecovered ? JoinEvery : JoinEveryWhileRecovering))
        {
            (_triedToJoinAt, _joinAttempts) = (Now, _joinAttempts + 1);
            _cluster.Join(target);
        }

        return new Standing(IsConfirmed: false, $"it is joining the cluster of {target}");
    }

    /// <summary>Takes the cluster lock if there seems to be no other cluster: to found one, or for the one that this node is in.</summary>
    private Standing ClaimLock(Presence[] others)
    {
        TimeSpan wait = others.Contains(Presence.Member) ? WaitForOtherCluster
            : others.Contains(Presence.Unknown) ? WaitForSilentNodes
            : TimeSpan.Zero;
        bool hasWaited = Now - _survey.AnsweredSince >= wait;
        if (_lock.IsHeld && !IsMember)
        {
            LogLines.FoundsCluster(_log);
            _cluster.Join(Own);
        }
        else if (hasWaited && _survey.Holder is null)
        {
            _lock.TryAcquire();
        }

        return new Standing(IsConfirmed: false, _survey switch
        {
            { AnsweredSince: null } => "no quorum of the voters answers",
            { Holder: { } holder } when holder != Own => $"it waits until {holder} answers, or its cluster lock expires",
            _ => "it waits for the cluster lock",
        });
    }

    private Address[] Outside(IEnumerable<Address> nodes) =>
        [.. nodes.Where(node => node != Own && node.System == Own.System && node.Protocol == Own.Protocol).Except(_state.Reachable())];

    private void AskAmIMember(IEnumerable<Address> nodes)
    {
        foreach (Address node in nodes)
        {
            Context.ActorSelection(new RootActorPath(node) / "system" / Name).Tell(new ResolverMessage.AmIMember(Uid).Encode(), Self);
        }
    }

    /// <summary>Null unless this node knows that its own cluster is the one.</summary>
    private ResolverMessage? AnswerFor(Address node, int uid) => _state.Has(node, uid) switch
    {
        _ when !IsMember || !_cluster.SelfMember.Stays() => null,
        false when _hasQuorum && _voters.HasMember => new ResolverMessage.Removed(uid),
        false when _lock.IsHeld => new ResolverMessage.Outside(uid),
        true when _lock.IsHeld => new ResolverMessage.Inside(uid),
        _ => null,
    };

    private void OnMessage(ResolverMessage? message)
    {
        switch (message)
        {
            case ResolverMessage.AmIMember(var uid) when AnswerFor(Sender.Path.Address, uid) is { } answer:
                Sender.Tell(answer.Encode(), Self);
                break;
            case ResolverMessage.Inside(var uid) when uid == Uid && !_isConfirmed:
                _isConfirmed = true;
                Step();
                break;
            case ResolverMessage.Removed(var uid) when uid == Uid:
                OnObjection(hasQuorum: true);
                break;
            case ResolverMessage.Outside(var uid) when uid == Uid:
                OnObjection(hasQuorum: false);
                break;
        }
    }

    private void OnObjection(bool hasQuorum)
    {
        bool counts = !_hasQuorum || Doubted.Contains(Sender.Path.Address);
        if (counts && _objections.Add(Sender.Path.Address, hasQuorum, Now) && _cluster.SelfMember.Stays())
        {
            LogLines.EndsStrayCluster(_log, $"{Sender.Path.Address}");
            _cluster.Down(Own);
            Context.Stop(Self);
        }
    }

    private sealed record Tick : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
