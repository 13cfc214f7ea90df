using Akka.Actor;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Host.Heartbeats;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// One member's side of the heartbeats that nodes exchange for all their streams at once. It registers the member and its peers with the
/// <see cref="HeartbeatActor"/>. It reads what that actor has received only when the core runs anyway, so a heartbeat costs a stream no
/// message. Runs in the node's actor.
/// </summary>
internal sealed class MemberHeartbeats(INode node, IActorRef self, MemberChannels channels, NodeEnvironment environment)
{
    /// <summary>
    /// The peers that this member is registered for, each with the shared memory in which the heartbeat actor records its heartbeats. Empty
    /// while the member is not registered.
    /// </summary>
    private (NodeId Id, PeerMemory Memory)[] _peers = [];

    /// <summary>
    /// The core's notice that the idle stream has quiesced, which means that it has stopped its own heartbeats. It names the peers that the
    /// heartbeat actor has to watch instead. Null while the stream is active.
    /// </summary>
    private Effect.Quiesced? _quiesced;

    /// <summary>
    /// The core's options, such as its timeouts, as they were last given to the heartbeat actor. If the core has another instance, they
    /// were changed at run time, and <see cref="Publish"/> must send them again.
    /// </summary>
    private RaftOptions? _publishedOptions;

    /// <summary>
    /// The earliest time at which <see cref="EnqueueReceived"/> looks at the peers' heartbeats again, so that not every step of the core
    /// pays for that.
    /// </summary>
    private TimeSpan _nextReadAt;

    /// <summary>
    /// About when the core last ran, in ticks, less the pauses of this process. The heartbeat actor reads it from its own thread, and stops
    /// sending heartbeats for an active member whose core is stuck.
    /// </summary>
    private long _coreRanAtTicks;

    /// <summary>
    /// True if the role, leader, peers or quiescence have changed since the last <see cref="Publish"/>, so that the member's registration
    /// with the heartbeat actor is out of date.
    /// </summary>
    private bool _isChanged;

    /// <summary>
    /// Notes that the role, the leader or the peers have changed, so that the next <see cref="Publish"/> updates the registration.
    /// </summary>
    public void OnChanged() => _isChanged = true;

    /// <summary>Notes that the stream has quiesced, or with null that it is active again, for the next <see cref="Publish"/>.</summary>
    public void OnQuiescence(Effect.Quiesced? quiesced)
    {
        _quiesced = quiesced;
        _isChanged = true;
    }

    /// <summary>
    /// Updates this member's registration with the heartbeat actor if anything has changed, or withdraws it if there is no peer to exchange
    /// heartbeats with. Called after each message of the node.
    /// </summary>
    public void Publish()
    {
        RaftCore core = node.Core;
        if (!_isChanged && ReferenceEquals(core.Options, _publishedOptions))
        {
            return;
        }

        _isChanged = false;
        _publishedOptions = core.Options;
        bool leads = core.Role == Role.Leader;
        (NodeId Id, string Address)[] peers =
            [.. from id in PeersToWatch(leads) let address = channels.AddressOf(id) where address is not null select (id, address)];
        if (peers.Length == 0)
        {
            Stop();
            return;
        }

        _peers = Array.ConvertAll(peers, peer => (peer.Id, node.Link.Status.Peer(peer.Id)));
        WatchMember member = new(node.Link, self, core.Term, leads, peers, _quiesced)
        {
            Options = core.Options,
            RanAt = () => TimeSpan.FromTicks(Volatile.Read(ref _coreRanAtTicks)),
        };
        environment.Heartbeats.Tell(member, self);
    }

    /// <summary>
    /// Withdraws this member's registration, if it has one, so that the heartbeat actor no longer sends or watches heartbeats for it.
    /// </summary>
    public void Stop()
    {
        if (_peers.Length > 0)
        {
            _peers = [];
            environment.Heartbeats.Tell(new UnwatchMember(node.Link, self), self);
        }
    }

    /// <summary>
    /// Adds a <c>PeerAlive</c> to the core's inputs for each peer whose node heartbeat arrived within <c>election-timeout-max</c>, and
    /// records that the core runs. Called before each step, but acts at most twice in a heartbeat interval.
    /// </summary>
    public void EnqueueReceived(TimeSpan now, Queue<RaftInput> inputs)
    {
        if (now < _nextReadAt)
        {
            return;
        }

        _nextReadAt = now + (node.Link.Settings.HeartbeatInterval / 2);
        TimeSpan pauses = environment.Pauses.Until(now);
        Volatile.Write(ref _coreRanAtTicks, (now - pauses).Ticks);
        foreach ((NodeId id, PeerMemory memory) in _peers)
        {
            if (memory.Alive is not { } heartbeat)
            {
                continue;
            }

            // The heartbeat's time excludes this process's pauses. Adding all of them back keeps a later pause from counting as silence.
            TimeSpan receivedAt = heartbeat.At + pauses;
            if (now - receivedAt < node.Core.Options.ElectionTimeoutMax)
            {
                inputs.Enqueue(new RaftInput.PeerAlive(id, heartbeat.Term, receivedAt));
            }
        }
    }

    /// <summary>
    /// The peers to exchange heartbeats with: a leader's fellow members, or a follower's leader. For a quiesced stream, the core has named
    /// them.
    /// </summary>
    private IReadOnlyList<NodeId> PeersToWatch(bool leads)
    {
        if (_quiesced is not null)
        {
            return _quiesced.Watched;
        }

        return leads ? [.. channels.All.Where(c => c.Value.IsMember).Select(c => c.Key)] : [node.Core.Leader];
    }
}
