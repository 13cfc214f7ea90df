using System.Collections.Frozen;
using Akka.Actor;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>Starts and stops the actors that talk to peers, for <see cref="MemberChannels"/>.</summary>
internal interface IChannelHost
{
    IActorRef StartChannel(Member peer, string name);

    void StopChannel(IActorRef channel);

    /// <summary>Anyone who sends to peers has to know the new channels.</summary>
    void OnChannelsChanged(FrozenDictionary<NodeId, IActorRef> channels);
}
