using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using ClusterMember = Akka.Cluster.Member;

namespace RaftActors.Coordination.Downing;

/// <summary>
/// The split brain resolver, on every member of the cluster. While any member is unreachable, all probe each other and report whom they
/// miss. A node carries out its <see cref="Decision"/> once that is stable, and under a lock, since others may have other reports.
/// </summary>
/// <remarks>
/// A side without a quorum waits, because it cannot tell whether any other side has one. It downs itself when it hears that it has been
/// removed. Time is counted in ticks, so that a pause of this process blames nobody. A cluster that has no voter among its members has
/// nobody to decide and nobody to protect, so Akka's resolver runs there.
/// </remarks>
internal sealed class ResolverActor(RaftLocks locks, VoterWatch voters, TimeSpan stableAfter, Props ofAkka) : UntypedActor, IWithTimers
{
    public const string Name = "raft-resolver";

    // How long a member may be silent, and how long its report counts.
    private const int SilentTicks = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly object Tick = new Local();

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly int _stableTicks = Math.Max((int)Math.Ceiling(stableAfter / Interval), SilentTicks + 2);
    private readonly Dictionary<Address, long> _heardAt = [];
    private readonly Dictionary<Address, long> _undecidedAt = [];
    private readonly Dictionary<Address, (IReadOnlySet<Address> Missed, long At)> _reports = [];
    private readonly Dictionary<UniqueAddress, long> _excludedSince = [];
    private readonly VoterPresence _presence = new(voters.Configured);
    private ClusterEvent.CurrentClusterState _state = new();
    private IActorRef? _akka;
    private long _now;
    private long? _probingSince;
    private long? _removedSince;
    private long? _quarantinedSince;
    private RaftLock? _lock;
    private long _acquiredAt;
    private long _releaseAt;
    private bool _isAcquiring;

    public ITimerScheduler Timers { get; set; } = null!;

    private Address Own => _cluster.SelfAddress;

    protected override void PreStart() => Timers.StartPeriodicTimer(Tick, Tick, Interval);

    protected override void PostStop() => Release();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case var _ when ReferenceEquals(message, Tick):
                OnTick();
                break;
            case ClusterEvent.CurrentClusterState state:
                OnState(_state = state);
                break;
            case ActorIdentity { Subject: { } there } when _probingSince is not null:
                _heardAt[there.Path.Address] = _now;
                break;
            case string text:
                OnMessage(ResolverMessage.Decode(text), text);
                break;
            case Acquired acquired:
                (_lock, _acquiredAt, _releaseAt, _isAcquiring) = (acquired.Lock, _now, _now + (2 * SilentTicks), false);
                if (_lock is not null && _probingSince is not null)
                {
                    // Decides again, with what the lock's previous holder has done.
                    _cluster.SendCurrentClusterState(Self);
                }

                break;
        }
    }

    private static ActorSelection At(Address node, string actor) => Context.ActorSelection(new RootActorPath(node) / "system" / actor);

    private void OnTick()
    {
        if (++_now >= _releaseAt || _lock is { IsHeld: false })
        {
            Release();
        }

        if (!_cluster.IsTerminated)
        {
            // In Cluster.State, a member that another has quarantined stays unreachable even after that one's removal.
            _cluster.SendCurrentClusterState(Self);
        }
    }

    private void OnState(ClusterEvent.CurrentClusterState state)
    {
        ClusterMember[] unreachable = [.. state.Members.Where(member => member.Stays() && state.Unreachable.Contains(member))];
        LookForVoters(state);
        DownSelfIfMemberTwice(state);
        if (unreachable.Length == 0 || !_cluster.SelfMember.Stays() || _akka is not null)
        {
            (_probingSince, _removedSince, _quarantinedSince) = (null, null, null);
            _heardAt.Clear();
            _undecidedAt.Clear();
            _reports.Clear();
            _excludedSince.Clear();
            return;
        }

        _probingSince ??= _now;
        if (_now - _probingSince == 3 * _stableTicks)
        {
            LogLines.ResolverWaits(_log, string.Join(", ", unreachable.Select(member => member.Address)));
        }

        Probe(state, unreachable);
        Decide(state);
    }

    /// <summary>A voter announces itself. Any other node runs Akka's resolver while its cluster has no voter.</summary>
    private void LookForVoters(ClusterEvent.CurrentClusterState state)
    {
        if (locks.Settings.Voters.Count == 0)
        {
            if (_now % (_stableTicks / 4) == 0)
            {
                foreach (Address other in state.Members.Select(member => member.Address).Distinct().Where(address => address != Own))
                {
                    At(other, Name).Tell(new ResolverMessage.Voter().Encode(), Self);
                }
            }
        }
        else if (_presence.AbsentTicks([.. state.Members.Select(member => member.Address)], _now) >= _stableTicks)
        {
            _akka ??= Context.ActorOf(ofAkka);
        }
        else if (_akka is not null)
        {
            Context.Stop(_akka);
            _akka = null;
        }
    }

    /// <summary>
    /// An address is a member twice if a node died just after its join, and joined again through a member that had not heard of that. The
    /// dead one blocks all joins and removals until it is down, but the others hear from its address and so never down it.
    /// </summary>
    private void DownSelfIfMemberTwice(ClusterEvent.CurrentClusterState state)
    {
        if (state.Members.Count(member => member.Address == Own && member.Stays()) > 1 && _cluster.SelfMember.Stays())
        {
            // Akka.Cluster downs by address, and one member with each call.
            DownSelf("an earlier process at its address is a member too, and only both can be downed");
            _cluster.Down(Own);
        }
    }

    private void Probe(ClusterEvent.CurrentClusterState state, ClusterMember[] unreachable)
    {
        HashSet<Address> missed = [.. state.Members.Where(ClusterStates.Stays).Select(member => member.Address).Where(IsMissed)];
        _reports[Own] = (missed, _now);
        string report = new ResolverMessage.Missed(Own, missed).Encode();
        foreach (Address other in state.Members.Select(member => member.Address).Where(address => address != Own))
        {
            // Every member answers this, also one with another resolver, but not through a quarantine.
            At(other, "cluster").Tell(new Identify(null), Self);

            // Also to those that it misses, who may still hear it, and would not know that anything is wrong.
            At(other, Name).Tell(report, Self);
        }

        foreach (ClusterMember other in unreachable)
        {
            At(other.Address, Name).Tell(new ResolverMessage.AmIMember(_cluster.SelfUniqueAddress.Uid).Encode(), Self);
        }
    }

    // With the failure detector, whatever blocks the cluster is a broken link, such as a member whose successor answers the probes.
    private bool IsMissed(Address member) => member != Own
        && (!_cluster.FailureDetector.IsAvailable(member)
            || _now - _heardAt.GetValueOrDefault(member, _probingSince ?? _now) > SilentTicks);

    private void OnMessage(ResolverMessage? message, string text)
    {
        ClusterEvent.CurrentClusterState state = _cluster.State;
        switch (message)
        {
            case ResolverMessage.Missed report when _probingSince is not null && report.By != Own:
                _reports[report.By] = (report.Members, _now);
                if (Sender.Path.Address == report.By)
                {
                    // Those whom it misses need its report too.
                    foreach (ClusterMember other in state.Members.Where(m => report.Members.Contains(m.Address) && m.Address != Own))
                    {
                        RelayTo(other.Address);
                    }
                }

                break;
            case ResolverMessage.AmIMember(var uid) when _cluster.SelfMember.Stays():
                bool isRemoved = HasQuorum() && !state.Has(Sender.Path.Address, uid);
                Sender.Tell(isRemoved ? new ResolverMessage.Removed(uid).Encode() : new ResolverMessage.Undecided().Encode(), Self);
                break;
            case ResolverMessage.Voter:
                _presence.OnAnnounced(Sender.Path.Address);
                break;
            case ResolverMessage.Undecided when _probingSince is not null:
                _undecidedAt[Sender.Path.Address] = _now;
                break;
            case ResolverMessage.Removed(var uid) when uid == _cluster.SelfUniqueAddress.Uid && _probingSince is not null:
                OnRemoved();
                break;
        }

        void RelayTo(Address other)
        {
            if (!IsMissed(other))
            {
                At(other, Name).Tell(text, Self);
            }
        }
    }

    private bool HasQuorum() =>
        _cluster.SelfMember.Status == MemberStatus.Up && voters.HasMember && voters.Current.IsQuorum(_state.Reachable());

    private void OnRemoved()
    {
        // Every member has heard of one that is up. The news of a join may still be on its way.
        _removedSince ??= _now;
        if (_cluster.SelfMember.Status is MemberStatus.Up or MemberStatus.Leaving || _now - _removedSince >= _stableTicks)
        {
            DownSelf($"the cluster of {Sender.Path.Address} has continued without it");
        }
    }

    private void DownSelf(string reason)
    {
        LogLines.DownsItself(_log, reason);
        _probingSince = null;
        _cluster.Down(Own);
    }

    private void Decide(ClusterEvent.CurrentClusterState state)
    {
        ClusterMember[] members = [.. state.Members.Where(ClusterStates.Stays)];
        (IReadOnlySet<Address>? survivors, bool downsOthers, bool downsItself) = Decision.Of(ViewOf(state, members));

        // Whom an exiting member has missed stays unreachable until that member is down, which keeps the leader from removing it.
        HashSet<UniqueAddress> excluded =
        [
            .. members.Concat(state.Members.Where(m => m.Status == MemberStatus.Exiting && state.Unreachable.Contains(m)))
                .Where(m => survivors?.Contains(m.Address) == false).Select(m => m.UniqueAddress),
        ];
        foreach (UniqueAddress back in _excludedSince.Keys.Where(member => !excluded.Contains(member)).ToArray())
        {
            _excludedSince.Remove(back);
        }

        Address[] overdue =
            [.. excluded.Where(m => !_excludedSince.TryAdd(m, _now) && _now - _excludedSince[m] >= _stableTicks).Select(m => m.Address)];
        _quarantinedSince = downsItself ? _quarantinedSince ?? _now : null;
        if (_now - _quarantinedSince >= _stableTicks && TryLock() && _now - _acquiredAt > SilentTicks)
        {
            // By now, the lock's previous holder counts as silent if it has done the same.
            DownSelf("quarantines keep the voters apart, which only a restart ends, and the others have a quorum");
        }
        else if (overdue.Length > 0 && downsOthers && TryLock())
        {
            LogLines.Downs(_log, string.Join(", ", overdue.Order()), string.Join(", ", survivors!.Order()));
            Array.ForEach(overdue, _cluster.Down);

            // The next to decide must know of this, or each of two could down another voter.
            _releaseAt = _now + (2 * _stableTicks);
        }
    }

    private bool TryLock()
    {
        if (_lock is null && !_isAcquiring)
        {
            _isAcquiring = true;
            _ = locks.TryAcquireAsync($"{Context.System.Name}-{Name}", CancellationToken.None)
                .PipeTo(Self, success: held => new Acquired(held), failure: _ => new Acquired(null));
        }

        return _lock is { IsHeld: true };
    }

    private ResolverView ViewOf(ClusterEvent.CurrentClusterState state, ClusterMember[] members) => new(
        Own,
        members.Select(member => member.Address).ToHashSet(),
        _reports.Where(r => _now - r.Value.At <= SilentTicks).ToDictionary(r => r.Key, r => r.Value.Missed),
        voters.Current)
    {
        HasMember = voters.HasMember,
        HasLeader = voters.HasLeader,
        Joining = [.. members.Where(m => m.Status is MemberStatus.Joining or MemberStatus.WeaklyUp).Select(m => m.Address)],
        Rejoining = [.. state.Members.Where(m => m.Status == MemberStatus.Down).Select(m => m.Address).Intersect(Within(1, _heardAt))],
        Undecided = [.. Within(SilentTicks, _undecidedAt)],
    };

    private IEnumerable<Address> Within(int ticks, Dictionary<Address, long> answers) =>
        answers.Where(answer => _now - answer.Value <= ticks).Select(answer => answer.Key);

    private void Release()
    {
        _ = _lock?.DisposeAsync().AsTask();
        _lock = null;
    }

    private record Local : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private sealed record Acquired(RaftLock? Lock) : Local;
}
