using System.Collections.Frozen;
using Akka.Actor;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>Starts and stops the actors that talk to peers, for <see cref="MemberChannels"/>.</summary>
internal interface IChannelHost
{
    /// <summary>Starts a replicator with this actor name for a peer, and returns the reference through which it is reached.</summary>
    IActorRef StartChannel(Member peer, string name);

    /// <summary>Stops the replicator behind a reference that <see cref="StartChannel"/> has returned.</summary>
    void StopChannel(IActorRef channel);

    /// <summary>
    /// Gives the current channels to everybody who sends to peers or routes their frames. Called after channels were opened or closed.
    /// </summary>
    void OnChannelsChanged(FrozenDictionary<NodeId, IActorRef> channels);
}
