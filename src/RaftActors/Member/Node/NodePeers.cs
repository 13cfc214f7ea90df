using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Internal.Members.Election;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Groups the parts of a node that deal with the other members: the channels to them, their heartbeats, and their identities and addresses.
/// Runs in the node's actor.
/// </summary>
internal sealed class NodePeers : IChannelHost
{
    /// <summary>The node that owns this object, with its core, its clock and the stream's link.</summary>
    private readonly INode _node;

    /// <summary>The node's actor, to which the channels deliver what peers send.</summary>
    private readonly IActorRef _self;

    /// <summary>What all streams of this actor system share. Each new channel gets its transport and clock from here.</summary>
    private readonly NodeEnvironment _environment;

    /// <summary>
    /// The node's child actors, among which the replicators are started, and of which the election actor uses the channels.
    /// </summary>
    private readonly NodeChildren _children;

    /// <summary>Encodes an append once for all followers that get the same one.</summary>
    private readonly SharedAppends _appends;

    /// <summary>
    /// Carries out the core's effects that concern the identities of this member, its peers and the stream. Those identities expose a
    /// member that has lost its disk, or that belongs to another stream with the same id.
    /// </summary>
    private readonly MemberIdentity _identity;

    /// <summary>Creates the parts that deal with peers. No channel is opened yet.</summary>
    public NodePeers(INode node, IActorRef self, NodeEnvironment environment, NodeChildren children)
    {
        _node = node;
        _self = self;
        _environment = environment;
        _children = children;
        Channels = new MemberChannels(node, this, environment.Transport);
        Traces = new EntryTraces(Channels);
        Missing = new MissingMembers(node, Channels, environment);
        Heartbeats = new MemberHeartbeats(node, self, Channels, environment);
        _appends = new SharedAppends(node.Link);
        Vetoes = new VetoWatch(node, self);
        _identity = new MemberIdentity(node, Channels, Vetoes);
    }

    /// <summary>
    /// The channels to the other members. A channel is the actor reference through which all messages to and from one peer pass.
    /// </summary>
    public MemberChannels Channels { get; }

    /// <summary>Tracks which log entries belong to a distributed trace, and tells the followers.</summary>
    public EntryTraces Traces { get; }

    /// <summary>Searches for silent members at their other known addresses. It owns the node's periodic timer.</summary>
    public MissingMembers Missing { get; }

    /// <summary>This member's link to the heartbeats that nodes exchange for all their streams at once.</summary>
    public MemberHeartbeats Heartbeats { get; }

    /// <summary>
    /// Publishes and rechecks a veto against founding the stream. An empty member must not start a new, empty stream if a backup folder
    /// shows that the stream has existed before, and has lost its data.
    /// </summary>
    public VetoWatch Vetoes { get; }

    /// <summary>The replicator actors behind the open channels, which the node stops when it ends.</summary>
    public IEnumerable<IActorRef> Replicators => Channels.Actors.Values.Select(channel => ((PeerChannel)channel).Replicator);

    /// <summary>
    /// Publishes this member's identity, and opens channels to the members of the recovered membership. Called when the core exists, before
    /// its first step.
    /// </summary>
    public void Start()
    {
        _identity.Start();
        Channels.Adopt(_node.Core.Membership);
    }

    /// <summary>
    /// Passes a message of the core to the channel of its recipient. Without such a channel the message is dropped, which the protocol
    /// tolerates.
    /// </summary>
    public void Send(Effect.Send send)
    {
        if (Channels.Actors.TryGetValue(send.To, out IActorRef? channel))
        {
            channel.Tell(_appends.Share(send.Message));
        }
    }

    /// <summary>
    /// Handles a message if it is about peers: their traces, their channels, their addresses or a veto against founding the stream.
    /// </summary>
    /// <returns>False if the message is of another kind.</returns>
    public bool TryHandle(object message, IActorRef sender)
    {
        switch (message)
        {
            case TracedEntries traced:
                Traces.Expect(traced);
                return true;
            case StrangerFrame stranger:
                Channels.OnStranger(stranger, sender);
                return true;
            case VetoWatch.Checked check:
                Vetoes.OnChecked(check);
                return true;
            case RetireChannel retire:
                Channels.OnRetire(retire.Peer);
                return true;
            case SpeaksFromElsewhere elsewhere:
                Missing.OnSpeaksFromElsewhere(elsewhere);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Carries out an effect if it is about quiescence or identities. A quiesced stream is idle, and leaves its heartbeats to the heartbeat
    /// actor that all streams share. It also stops its periodic timer, unless members are missing.
    /// </summary>
    /// <returns>False if the effect is of another kind.</returns>
    public bool TryRun(Effect effect)
    {
        switch (effect)
        {
            case Effect.Quiesced quiesced:
                Heartbeats.OnQuiescence(quiesced);
                _node.Link.Status.SilentSince = null;
                if (quiesced.IsComplete)
                {
                    Missing.Stop();
                }

                return true;
            case Effect.Resumed:
                Heartbeats.OnQuiescence(null);
                _node.Link.Status.SilentSince = _node.Now;
                if (!_node.IsEnding)
                {
                    Missing.Start();
                }

                return true;
            default:
                return _identity.Run(effect);
        }
    }

    /// <summary>Creates the channel to a peer, and starts its replicator as a child of the node with this name.</summary>
    IActorRef IChannelHost.StartChannel(Member peer, string name) =>
        new PeerChannel(_node.Link, peer, _environment, _self, replicator => _children.Start(replicator, name));

    /// <summary>Stops the replicator behind a channel, without the node taking its end for a failure.</summary>
    void IChannelHost.StopChannel(IActorRef channel) => _children.Retire(((PeerChannel)channel).Replicator);

    /// <summary>
    /// Gives the new set of channels to all who use it: the election actor, the heartbeats, and the request gate, from which the supervisor
    /// routes incoming frames. An ending node's gate stays closed.
    /// </summary>
    void IChannelHost.OnChannelsChanged(FrozenDictionary<NodeId, IActorRef> channels)
    {
        _children.Election.Tell(new ChannelsChanged(channels));
        Heartbeats.OnChanged();
        if (!_node.IsEnding)
        {
            _node.Link.Gate.Open(_self, channels);
        }
    }
}
