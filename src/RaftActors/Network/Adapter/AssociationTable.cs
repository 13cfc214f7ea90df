using System.Collections.Concurrent;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>The open connections of an actor system by peer, and the little that is remembered of closed ones. Thread-safe.</summary>
internal sealed class AssociationTable
{
    private const int MaxRemembered = 10_000;

    private readonly Lock _guard = new();
    private readonly Dictionary<Endpoint, Association[]> _open = [];
    private readonly Dictionary<Endpoint, DialFailure> _failures = [];
    private readonly HashSet<Endpoint> _withSystemMessages = [];
    private readonly HashSet<Endpoint> _withAbandonedDial = [];
    private readonly ConcurrentDictionary<Endpoint, MemberRoute> _routes = new();

    /// <summary>Null unless a stream of this node has a member there.</summary>
    public MemberRoute? RouteTo(Endpoint peer) => _routes.GetValueOrDefault(peer);

    public MemberRoute AddRoute(Endpoint peer, MemberRoute route) => _routes.GetOrAdd(peer, route);

    public Association[] With(Endpoint peer)
    {
        lock (_guard)
        {
            return _open.GetValueOrDefault(peer, []);
        }
    }

    public void Add(Endpoint peer, Association added)
    {
        lock (_guard)
        {
            if (added.IsClosed)
            {
                return;
            }

            Association[] others = _open.GetValueOrDefault(peer, []);
            foreach (Association opposite in others.Where(o => o.IsInbound != added.IsInbound))
            {
                // A connection with an earlier process at that address confuses nobody.
                if (opposite.Uid is null || added.Uid is null || opposite.Uid == added.Uid)
                {
                    opposite.IsCrossed = added.IsCrossed = true;
                }
            }

            // A process that was frozen finds our abandoned connection in its backlog, possibly after it has opened this one.
            added.IsCrossed |= _withAbandonedDial.Remove(peer) && added.IsInbound;
            _open[peer] = [.. others, added];
            _failures.Remove(peer);
        }
    }

    public void Remove(Endpoint peer, Association removed)
    {
        lock (_guard)
        {
            if (_open.Remove(peer, out Association[]? all) && Array.FindAll(all, a => !ReferenceEquals(a, removed)) is [_, ..] rest)
            {
                _open[peer] = rest;
            }
        }
    }

    /// <summary>This node gave up a connection whose handshake the peer has not answered.</summary>
    public void RecordAbandonedDial(Endpoint peer)
    {
        lock (_guard)
        {
            if (_routes.ContainsKey(peer))
            {
                _withAbandonedDial.Add(peer);
            }
        }
    }

    public void RecordFailure(Endpoint peer, DialFailure failure)
    {
        lock (_guard)
        {
            if (_failures.Count >= MaxRemembered)
            {
                _failures.Clear();
            }

            _failures[peer] = failure;
        }
    }

    /// <summary>Why the last attempt to connect failed; null if it did not.</summary>
    public DialFailure? FailureOf(Endpoint peer)
    {
        lock (_guard)
        {
            return _failures.GetValueOrDefault(peer);
        }
    }

    public void RecordSystemMessage(Endpoint peer)
    {
        lock (_guard)
        {
            if (_withSystemMessages.Count < MaxRemembered)
            {
                _withSystemMessages.Add(peer);
            }
        }
    }

    /// <summary>Whether Akka.Remote may forget a peer. It must keep the sequence numbers of system messages across connections.</summary>
    public bool MayForget(Endpoint peer)
    {
        lock (_guard)
        {
            return _withSystemMessages.Count < MaxRemembered && !_withSystemMessages.Contains(peer) && !_routes.ContainsKey(peer);
        }
    }

    /// <summary>Called every second.</summary>
    public void Tick(int maxSilentTicks)
    {
        foreach (Association association in _routes.Keys.SelectMany(With))
        {
            association.Tick(maxSilentTicks);
        }

        Association[] all;
        lock (_guard)
        {
            all = [.. _open.Values.SelectMany(open => open)];
        }

        Array.ForEach(all, association => association.CloseIfUnread());
    }
}
