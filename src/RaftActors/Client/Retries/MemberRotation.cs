using Akka.Actor;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Client.Retries;

/// <summary>
/// Chooses the member that a client asks. A member in the client's own process comes first, because it always knows the leader and forwards
/// in batches. Next comes the leader as far as it is known, and otherwise the members take turns.
/// </summary>
internal sealed class MemberRotation
{
    /// <summary>
    /// The most addresses that are added to the configured ones because a redirect led there. The oldest is dropped for a further one.
    /// </summary>
    private const int MaxLearned = 8;

    /// <summary>
    /// How long remote members are asked to forward writes after one has named a leader that has never answered this client. The client
    /// probably cannot reach that leader itself.
    /// </summary>
    private static readonly TimeSpan ForwardFor = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long the local member is passed over after it has failed a call. A stalled one costs a whole attempt each time that it is tried
    /// again.
    /// </summary>
    private static readonly TimeSpan AvoidLocalFor = TimeSpan.FromSeconds(10);

    /// <summary>
    /// For each address that was tried since the list of members was set: whether it has answered at least once. A redirect is not followed
    /// to an address that was tried and has never answered.
    /// </summary>
    private readonly Dictionary<Address, bool> _hasEverAnswered = [];

    /// <summary>For each address whose connection was lost: until when the transport drops messages to it.</summary>
    private readonly Dictionary<Address, TimeSpan> _blockedUntil = [];

    /// <summary>The address of the client's own actor system.</summary>
    private readonly Address _self;

    /// <summary>The addresses that take turns: first the configured ones, then those that were learned from redirects.</summary>
    private List<Address> _members = [];

    /// <summary>The member that is asked whenever the local one is not: the presumed leader, or the next in the round robin.</summary>
    private Address _current;

    /// <summary>
    /// The member that answered last. It lets <see cref="Record"/> skip its lookups while the same member keeps answering.
    /// </summary>
    private Address? _lastAnswered;

    /// <summary>True if one of the configured members runs in the client's own actor system.</summary>
    private bool _hasLocal;

    /// <summary>
    /// How many addresses at the start of <see cref="_members"/> are configured, and not learned from a redirect to a leader. Only the
    /// learned ones after them are dropped when there are too many.
    /// </summary>
    private int _configuredCount;

    /// <summary>The position in <see cref="_members"/> of the round robin, which advances when a member fails.</summary>
    private int _turn;

    /// <summary>Until when remote members are asked to forward writes, because this client cannot reach the leader itself.</summary>
    private TimeSpan _forwardUntil;

    /// <summary>
    /// Until when the member in the client's own process, which is otherwise asked first, is passed over because it has failed a call.
    /// </summary>
    private TimeSpan _avoidLocalUntil;

    /// <summary>Creates the rotation over the configured members.</summary>
    /// <param name="members">The members' addresses, at least one.</param>
    /// <param name="self">The address of the client's own actor system.</param>
    /// <param name="first">Any number that is not negative. It keeps clients that start together from asking the same member.</param>
    public MemberRotation(IReadOnlyList<Address> members, Address self, int first)
    {
        _self = self;
        _turn = first;
        _current = members[first % members.Count];
        Replace(members);
    }

    /// <summary>How long the transport drops messages to an address after its connection was lost, even if the member is back.</summary>
    public TimeSpan BlockedFor { get; init; }

    /// <summary>The addresses that take turns: the configured members, and the leaders that redirects have led to.</summary>
    public IReadOnlyList<Address> All => _members;

    /// <summary>The client's own address if a member runs there; otherwise null.</summary>
    public Address? Local => _hasLocal ? _self : null;

    /// <summary>
    /// Returns the member to ask now: the local one unless it has failed recently, and otherwise the presumed leader or the next in turn.
    /// </summary>
    public Address Choose(TimeSpan now) => _hasLocal && now >= _avoidLocalUntil ? _self : _current;

    /// <summary>
    /// Returns the member to ask for a read that must avoid some members, but not all: the usual choice, or the next in turn that is not
    /// excluded.
    /// </summary>
    public Address Choose(TimeSpan now, Dictionary<Address, ReadFailed?> excluded)
    {
        Address member = Choose(now);
        for (int i = 1; i <= _members.Count && excluded.ContainsKey(member); i++)
        {
            member = _members[(_turn + i) % _members.Count];
        }

        return member;
    }

    /// <summary>
    /// True if a member is to forward a write to the leader instead of naming it. The local member always does. Remote ones do only while
    /// this client cannot reach the leader, as behind a forwarded port.
    /// </summary>
    public bool ShouldForward(Address member, TimeSpan now) => now < _forwardUntil || member.Equals(_self);

    /// <summary>
    /// Replaces the list of members, and forgets the addresses that were learned. Returns the addresses that no longer take turns.
    /// </summary>
    public Address[] Replace(IReadOnlyList<Address> members)
    {
        // In an actor system without remoting, host:port can only mean its own member.
        if (!_self.HasGlobalScope)
        {
            members = [.. members.Select(m => new Address(m.Protocol, m.System).Equals(_self) ? _self : m)];
        }

        Address[] gone = [.. _members.Except(members)];
        _hasEverAnswered.Clear();
        _lastAnswered = null;
        _members = [.. members.Distinct()];
        _configuredCount = _members.Count;
        _hasLocal = _members.Contains(_self);
        _turn %= _members.Count;
        _current = _members.Contains(_current) ? _current : _members[_turn];
        return gone;
    }

    /// <summary>Prefers the local member again at once, because the cause of its failure is over.</summary>
    public void ReturnToLocal() => _avoidLocalUntil = TimeSpan.Zero;

    /// <summary>
    /// Records whether a member has answered an attempt. An address outside of the list that answers for the first time joins the rotation.
    /// </summary>
    public void Record(Address member, bool hasAnswered)
    {
        if (ReferenceEquals(member, _lastAnswered))
        {
            return;
        }

        if (hasAnswered)
        {
            _lastAnswered = member;
        }

        bool hadAnswered = _hasEverAnswered.GetValueOrDefault(member);
        _hasEverAnswered[member] = hasAnswered || hadAnswered;

        // Members move and are replaced while a client runs, so the leaders that it was sent to take turns too.
        if (hasAnswered && !hadAnswered && !_members.Contains(member))
        {
            if (_members.Count == _configuredCount + MaxLearned)
            {
                _hasEverAnswered.Remove(_members[_configuredCount]);
                _members.RemoveAt(_configuredCount);
            }

            _members.Add(member);
        }
    }

    /// <summary>
    /// Follows a redirect: the leader that <paramref name="member"/> has named is asked next. If this client cannot reach that leader, it
    /// stays with the member, and has it forward writes for a while.
    /// </summary>
    public void Follow(string leader, Address member, TimeSpan now)
    {
        AvoidIfLocal(member, now);

        // Members know each other by host and port; their actor system may have another name than this one.
        _current = PeerAddress.IsValid(leader) ? PeerAddress.Resolve(leader, member) : member;
        if (!_hasEverAnswered.GetValueOrDefault(_current, true))
        {
            _current = member;
            _forwardUntil = now + ForwardFor;
        }
        else if (ReachableAt(_current, now) is var reachableAt && reachableAt > now)
        {
            _current = member;
            _forwardUntil = reachableAt;
        }
    }

    /// <summary>
    /// Records that the connection to an address is lost, which blocks it for <see cref="BlockedFor"/>, and turns away from it. The address
    /// need not be a member's.
    /// </summary>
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

    /// <summary>
    /// Turns from a member that could not serve a call to the next one, unless another answer has already led elsewhere. Addresses that are
    /// blocked are passed over if possible.
    /// </summary>
    public void Leave(Address member, TimeSpan now)
    {
        AvoidIfLocal(member, now);

        // A leader is asked out of turn, so the next in turn may be that very member.
        AdvanceWhile(member.Equals);

        if (ReachableAt(_current, now) > now)
        {
            _turn = Enumerable.Range(_turn, _members.Count).Select(turn => turn % _members.Count)
                .MinBy(turn => (ReachableAt(_members[turn], now), member.Equals(_members[turn])));
            _current = _members[_turn];
        }
    }

    /// <summary>Makes sure that the next call which leaves the local member does not go to this one, unless there is no other.</summary>
    public void PassOver(Address member) => AdvanceWhile(next => next.Equals(member) || next.Equals(_self));

    /// <summary>Moves the round robin on while the member that would be asked is unwanted, for at most one round.</summary>
    private void AdvanceWhile(Predicate<Address> isUnwanted)
    {
        for (int tried = 0; tried < _members.Count && isUnwanted(_current); tried++)
        {
            _turn = (_turn + 1) % _members.Count;
            _current = _members[_turn];
        }
    }

    /// <summary>
    /// Returns when the transport will deliver messages to an address again; <paramref name="now"/> if it is not blocked.
    /// </summary>
    private TimeSpan ReachableAt(Address member, TimeSpan now) =>
        _blockedUntil.TryGetValue(member, out TimeSpan until) && until > now ? until : now;

    /// <summary>Passes over the local member for <see cref="AvoidLocalFor"/>, if it is the one that has just failed a call.</summary>
    private void AvoidIfLocal(Address member, TimeSpan now)
    {
        if (member.Equals(_self))
        {
            _avoidLocalUntil = now + AvoidLocalFor;
        }
    }
}
