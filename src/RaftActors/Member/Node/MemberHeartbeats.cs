using Akka.Actor;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Host.Heartbeats;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// A node actor's side of the node heartbeats. It tells the <see cref="HeartbeatActor"/> whom to speak to, and reads what that actor has
/// heard only when the core runs anyway, so a heartbeat costs a stream no message.
/// </summary>
internal sealed class MemberHeartbeats(INode node, IActorRef self, MemberChannels channels, NodeEnvironment environment)
{
    private (NodeId Id, PeerMemory Memory)[] _peers = [];
    private Effect.Quiesced? _quiesced;
    private RaftOptions? _options;
    private TimeSpan _readAt;
    private long _ranAt;
    private bool _isChanged;

    /// <summary>The role, the leader or the peers have changed.</summary>
    public void OnChanged() => _isChanged = true;

    /// <param name="quiesced">Null when the member is active again.</param>
    public void OnQuiescence(Effect.Quiesced? quiesced) => (_quiesced, _isChanged) = (quiesced, true);

    /// <summary>After each message: passes a change on.</summary>
    public void Publish()
    {
        RaftCore core = node.Core;
        if (!_isChanged && ReferenceEquals(core.Options, _options))
        {
            return;
        }

        (_isChanged, _options) = (false, core.Options);
        bool leads = core.Role == Role.Leader;
        IEnumerable<NodeId> ids = _quiesced?.Watched ?? (leads ? [.. channels.All.Where(c => c.Value.IsMember).Select(c => c.Key)] : [core.Leader]);
        (NodeId Id, string Address)[] peers = [.. from id in ids let at = channels.AddressOf(id) where at is not null select (id, at)];
        if (peers.Length == 0)
        {
            Stop();
            return;
        }

        _peers = Array.ConvertAll(peers, peer => (peer.Id, node.Link.Status.Peer(peer.Id)));
        WatchMember member = new(node.Link, self, core.Term, leads, peers, _quiesced)
        {
            Options = core.Options,
            RanAt = () => TimeSpan.FromTicks(Volatile.Read(ref _ranAt)),
        };
        environment.Heartbeats.Tell(member, self);
    }

    public void Stop()
    {
        if (_peers.Length > 0)
        {
            _peers = [];
            environment.Heartbeats.Tell(new UnwatchMember(node.Link, self), self);
        }
    }

    /// <summary>Before an input of the core: adds what was heard meanwhile.</summary>
    public void Read(TimeSpan now, Queue<RaftInput> inputs)
    {
        if (now < _readAt)
        {
            return;
        }

        _readAt = now + (node.Link.Settings.HeartbeatInterval / 2);
        TimeSpan pauses = environment.Pauses.Until(now);
        Volatile.Write(ref _ranAt, (now - pauses).Ticks);
        foreach ((NodeId id, PeerMemory memory) in _peers)
        {
            if (memory.Alive is { } alive && alive.At + pauses is var at && now - at < node.Core.Options.ElectionTimeoutMax)
            {
                inputs.Enqueue(new RaftInput.PeerAlive(id, alive.Term, at));
            }
        }
    }
}
