using System.Collections.Frozen;
using Akka.Actor;
using RaftActors.Internal.Members.Election;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>A node's contact with the other members: the channels to them, their heartbeats, and who and where they are.</summary>
internal sealed class NodePeers : IChannelHost
{
    private readonly INode _node;
    private readonly IActorRef _self;
    private readonly NodeEnvironment _environment;
    private readonly NodeChildren _children;
    private readonly SharedAppends _appends;
    private readonly MemberIdentity _identity;

    public NodePeers(INode node, IActorRef self, NodeEnvironment environment, NodeChildren children)
    {
        (_node, _self, _environment, _children) = (node, self, environment, children);
        Channels = new MemberChannels(node, this, environment.Transport);
        Traces = new EntryTraces(Channels);
        Missing = new MissingMembers(node, Channels, environment);
        Heartbeats = new MemberHeartbeats(node, self, Channels, environment);
        _appends = new SharedAppends(node.Link);
        Vetoes = new VetoWatch(node, self);
        _identity = new MemberIdentity(node, Channels, Vetoes);
    }

    public MemberChannels Channels { get; }

    public EntryTraces Traces { get; }

    public MissingMembers Missing { get; }

    public MemberHeartbeats Heartbeats { get; }

    public VetoWatch Vetoes { get; }

    public IEnumerable<IActorRef> Replicators => Channels.Actors.Values.Select(channel => ((PeerChannel)channel).Replicator);

    /// <summary>The core exists, and has not taken its first step.</summary>
    public void Start()
    {
        _identity.Start();
        Channels.Adopt(_node.Core.Membership);
    }

    public void Send(Effect.Send send)
    {
        if (Channels.Actors.TryGetValue(send.To, out IActorRef? channel))
        {
            channel.Tell(_appends.Share(send.Message));
        }
    }

    /// <summary>Handles a message if it is about peers.</summary>
    public bool Receive(object message, IActorRef sender)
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

    /// <summary>Carries out an effect if it is about quiescence or identities.</summary>
    public bool Run(Effect effect)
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

    IActorRef IChannelHost.StartChannel(Member peer, string name) =>
        new PeerChannel(_node.Link, peer, _environment, _self, replicator => _children.Start(replicator, name));

    void IChannelHost.StopChannel(IActorRef channel) => _children.Retire(((PeerChannel)channel).Replicator);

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
