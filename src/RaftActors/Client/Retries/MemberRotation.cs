using Akka.Actor;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Which member a client asks. A member in its own process comes first, because it always knows the leader and forwards in batches. Then
/// comes the leader as far as it is known, and otherwise one member after the other.
/// </summary>
internal sealed class MemberRotation
{
    private const int MaxLearned = 8;

    private static readonly TimeSpan ForwardFor = TimeSpan.FromMinutes(1);

    // A stalled local member costs a whole attempt each time that it is tried again.
    private static readonly TimeSpan AvoidLocalFor = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Address, bool> _hasEverAnswered = [];
    private readonly Dictionary<Address, TimeSpan> _blockedUntil = [];
    private readonly Address _self;
    private List<Address> _members = [];
    private Address _current;
    private Address? _lastAnswered;
    private bool _hasLocal;
    private int _configured;
    private int _turn;
    private TimeSpan _forwardUntil;
    private TimeSpan _avoidLocalUntil;

    /// <param name="members">At least one.</param>
    /// <param name="self">The address of the client's own actor system.</param>
    /// <param name="first">Any number that is not negative. It keeps clients that start together from asking the same member.</param>
    public MemberRotation(IReadOnlyList<Address> members, Address self, int first)
    {
        (_self, _turn, _current) = (self, first, members[first % members.Count]);
        Replace(members);
    }

    /// <summary>How long the transport drops messages to an address after its connection was lost, even if the member is back.</summary>
    public TimeSpan BlockedFor { get; init; }

    /// <summary>The addresses that take turns.</summary>
    public IReadOnlyList<Address> All => _members;

    /// <summary>The client's own address, if that is a member's.</summary>
    public Address? Local => _hasLocal ? _self : null;

    public Address Choose(TimeSpan now) => _hasLocal && now >= _avoidLocalUntil ? _self : _current;

    /// <summary>The same for a call that has excluded some members, but not all.</summary>
    public Address Choose(TimeSpan now, Dictionary<Address, ReadFailed?> excluded)
    {
        Address member = Choose(now);
        for (int i = 1; i <= _members.Count && excluded.ContainsKey(member); i++)
        {
            member = _members[(_turn + i) % _members.Count];
        }

        return member;
    }

    /// <summary>Remote members forward only while the leader cannot be reached from here, as behind a forwarded port.</summary>
    public bool ShouldForward(Address member, TimeSpan now) => now < _forwardUntil || member.Equals(_self);

    /// <summary>The members have changed. Returns the addresses that no longer take turns.</summary>
    public Address[] Replace(IReadOnlyList<Address> members)
    {
        // In an actor system without remoting, host:port can only mean its own member.
        members = _self.HasGlobalScope ? members : [.. members.Select(m => new Address(m.Protocol, m.System).Equals(_self) ? _self : m)];
        Address[] gone = [.. _members.Except(members)];
        _hasEverAnswered.Clear();
        _lastAnswered = null;
        _members = [.. members.Distinct()];
        (_configured, _hasLocal) = (_members.Count, _members.Contains(_self));
        _turn %= _members.Count;
        _current = _members.Contains(_current) ? _current : _members[_turn];
        return gone;
    }

    /// <summary>Whatever made the local member fail is over.</summary>
    public void ReturnToLocal() => _avoidLocalUntil = TimeSpan.Zero;

    /// <summary>An attempt has ended, with an answer or without.</summary>
    public void Record(Address member, bool hasAnswered)
    {
        if (ReferenceEquals(member, _lastAnswered))
        {
            return;
        }

        _lastAnswered = hasAnswered ? member : _lastAnswered;
        bool hadAnswered = _hasEverAnswered.GetValueOrDefault(member);
        _hasEverAnswered[member] = hasAnswered || hadAnswered;

        // Members move and are replaced while a client runs, so the leaders that it was sent to take turns too.
        if (hasAnswered && !hadAnswered && !_members.Contains(member))
        {
            if (_members.Count == _configured + MaxLearned)
            {
                _hasEverAnswered.Remove(_members[_configured]);
                _members.RemoveAt(_configured);
            }

            _members.Add(member);
        }
    }

    /// <summary>A member has named the leader.</summary>
    public void Follow(string leader, Address member, TimeSpan now)
    {
        AvoidIfLocal(member, now);

        // Members know each other by host and port; their actor system may have another name than this one.
        _current = PeerAddress.IsValid(leader) ? PeerAddress.Resolve(leader, member) : member;
        if (!_hasEverAnswered.GetValueOrDefault(_current, true))
        {
            (_current, _forwardUntil) = (member, now + ForwardFor);
        }
        else if (ReachableAt(_current, now) is var reachableAt && reachableAt > now)
        {
            (_current, _forwardUntil) = (member, reachableAt);
        }
    }

    /// <summary>The connection to an address is lost. It need not be a member's.</summary>
    public void Lose(Address address, TimeSpan now)
    {
        foreach ((Address earlier, TimeSpan until) in _blockedUntil)
        {
            if (until <= now)
            {
                _blockedUntil.Remove(earlier);
            }
        }

        _blockedUntil[address] = now + BlockedFor;
        Leave(address, now);
    }

    /// <summary>That member was of no help: the next one is asked, unless another answer has already led elsewhere.</summary>
    public void Leave(Address member, TimeSpan now)
    {
        AvoidIfLocal(member, now);

        // A leader is asked out of turn, so the next in turn may be that very member.
        for (int tried = 0; tried < _members.Count && member.Equals(_current); tried++)
        {
            _turn = (_turn + 1) % _members.Count;
            _current = _members[_turn];
        }

        if (ReachableAt(_current, now) > now)
        {
            _turn = Enumerable.Range(_turn, _members.Count).Select(turn => turn % _members.Count)
                .MinBy(turn => (ReachableAt(_members[turn], now), member.Equals(_members[turn])));
            _current = _members[_turn];
        }
    }

    private TimeSpan ReachableAt(Address member, TimeSpan now) =>
        _blockedUntil.TryGetValue(member, out TimeSpan until) && until > now ? until : now;

    private void AvoidIfLocal(Address member, TimeSpan now) =>
        _avoidLocalUntil = member.Equals(_self) ? now + AvoidLocalFor : _avoidLocalUntil;
}
