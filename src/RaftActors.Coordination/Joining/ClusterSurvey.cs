using Akka.Actor;
using RaftActors.Coordination.Table;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Coordination.Joining;

/// <summary>
/// Finds the other nodes of this actor system in the lock stream, and asks nodes whether they are in a cluster. Each question is open once
/// at a time, and the next call collects its answer. Not thread-safe.
/// </summary>
internal sealed class ClusterSurvey(ExtendedActorSystem system, RaftLocks locks, string lockName)
{
    // Akka.Cluster has this actor from the moment that its node has joined. So nodes without RaftActors can be asked too.
    private const string OfMembers = "system/cluster/core/daemon/heartbeatSender";

    private readonly PeerProbe _probe = new(system, over => Task.Delay(TimeSpan.FromSeconds(2), over));
    private readonly Dictionary<Address, (Presence Last, Task<Presence> Next)> _probes = [];
    private Task<List<SessionInfo>>? _query;
    private Dictionary<Guid, Session> _sessions = [];

    /// <summary>Since when a quorum of the voters has answered every query; null if the last one failed.</summary>
    public TimeSpan? AnsweredSince { get; private set; }

    /// <summary>The owners of all sessions. After a restore, they may be nodes of the cluster that the backup came from.</summary>
    public IEnumerable<Address> Listed => _sessions.Values.Select(session => session.Owner);

    /// <summary>The owners that have renewed their sessions during this survey. Only those may be contacted.</summary>
    public IEnumerable<Address> Live => _sessions.Values.Where(session => session.IsLive).Select(session => session.Owner);

    /// <summary>The lock's holder, live or not.</summary>
    public Address? Holder => _sessions.Values.FirstOrDefault(session => session.Info.IsHolder)?.Owner;

    public Presence PresenceOf(Address node) => _probes.GetValueOrDefault(node).Last;

    public void ReadSessions(TimeSpan now)
    {
        if (_query is { IsCompleted: false })
        {
            return;
        }

        if (_query is { Exception: null, IsCanceled: false, Result: var answer })
        {
            AnsweredSince ??= now;
            _sessions = answer.Select(Track).OfType<Session>().ToDictionary(session => session.Info.Id);
        }
        else
        {
            (AnsweredSince, _sessions) = (null, []);
        }

        _query = locks.ListSessionsAsync(lockName);
    }

    /// <summary>Probes these nodes, and forgets all others.</summary>
    public void Probe(IReadOnlyCollection<Address> nodes)
    {
        Array.ForEach([.. _probes.Keys.Except(nodes)], node => _probes.Remove(node));
        foreach (Address node in nodes)
        {
            Task<Presence>? open = _probes.GetValueOrDefault(node).Next;
            if (open is not { IsCompleted: false })
            {
                _probes[node] = (open is { IsCompletedSuccessfully: true } ? open.Result : Presence.Unknown, ProbeAsync($"{node}"));
            }
        }
    }

    private Session? Track(SessionInfo info) => Address.TryParse(info.Owner, out Address? owner)
        ? new Session(info, owner, _sessions.GetValueOrDefault(info.Id) is { } old && (old.IsLive || old.Info.RenewedAt < info.RenewedAt))
        : null;

    private async Task<Presence> ProbeAsync(string node) => await _probe.HasAsync(node, OfMembers).ConfigureAwait(false) switch
    {
        null => Presence.Unknown,
        true => Presence.Member,
        _ when await _probe.HasAsync(node, "system/cluster").ConfigureAwait(false) == false
            || await _probe.HasAsync(node, $"system/{LockStateMachine.StreamName}").ConfigureAwait(false) == false => Presence.EarlierBuild,
        _ => Presence.Waiting,
    };

    private sealed record Session(SessionInfo Info, Address Owner, bool IsLive);
}
