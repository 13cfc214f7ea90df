using Akka.Actor;
using RaftActors.Configuration;

namespace RaftActors.Internal.Typed;

/// <summary>Which member a client asks: the leader as far as it is known, otherwise one after the other.</summary>
internal sealed class MemberContacts
{
    private const int MaxLearned = 8;

    private static readonly TimeSpan ForwardFor = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Address, bool> _hasEverAnswered = [];
    private readonly ExtendedActorSystem _system;
    private readonly List<Address> _members;
    private readonly int _configured;
    private readonly StreamId _stream;
    private Contact? _resolved;
    private int _last;
    private TimeSpan _forwardUntil;

    public MemberContacts(ExtendedActorSystem system, StreamClientOptions options)
    {
        _system = system;
        _stream = options.Stream;
        _members = [.. options.Members.Select(m => PeerAddress.Resolve(m, system.Provider.DefaultAddress))];
        _configured = _members.Count;

        // Clients that start together do not all ask the same one.
        _last = Random.Shared.Next(_members.Count);
        Current = _members[_last];
    }

    public Address Current { get; private set; }

    /// <summary>How many addresses take turns.</summary>
    public int Count => _members.Count;

    public ActorSelection Selection => Resolved.Selection;

    /// <summary>The member to ask, if it runs in this actor system.</summary>
    public RaftStream? Local => Resolved.IsLocal && _system.TryGetExtension(out RaftStreams streams)
        && streams.TryGetStream(_stream, out RaftStream? stream) ? stream : null;

    /// <summary>The leader cannot be reached from here, as behind a forwarded port, so members are asked to forward commands.</summary>
    public bool NeedsForwarding => _system.Scheduler.MonotonicClock < _forwardUntil;

    // Parsing a path costs more than the rest of a command.
    private Contact Resolved => ReferenceEquals(_resolved?.Address, Current)
        ? _resolved
        : _resolved = new Contact(
            Current, _system.ActorSelection($"{Current}/user/raft/stream-{_stream}"), Current.Equals(_system.Provider.DefaultAddress));

    /// <summary>An attempt has ended, with an answer or without.</summary>
    public void Record(Address member, bool hasAnswered)
    {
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

    /// <summary>A member says that the leader is there. True when that is news.</summary>
    public bool Follow(string leader, Address member)
    {
        // Members know each other by host and port; their actor system may have another name than this one.
        Address address = PeerAddress.Resolve(leader, member);
        if (!_hasEverAnswered.GetValueOrDefault(address, true))
        {
            _forwardUntil = _system.Scheduler.MonotonicClock + ForwardFor;
            Current = member;
            return true;
        }

        bool isNews = !address.Equals(Current);
        Current = address;
        return isNews;
    }

    /// <summary>That one was of no help: the next, unless another answer has led elsewhere already.</summary>
    public void Leave(Address member)
    {
        // A leader is asked out of turn, so the next in turn may be that very member.
        for (int tried = 0; tried < _members.Count && member.Equals(Current); tried++)
        {
            _last = (_last + 1) % _members.Count;
            Current = _members[_last];
        }
    }

    private sealed record Contact(Address Address, ActorSelection Selection, bool IsLocal);
}
