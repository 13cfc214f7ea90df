using System.Text;
using Akka.Actor;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// This node's <c>/user/raft</c>, the actor that receives peer frames, with its path as it appears in Akka.Remote's envelopes.
/// </summary>
internal sealed class FrameReceiver(IActorRef actor, Address own)
{
    /// <summary>The supervisor <c>/user/raft</c>, which routes received frames to their streams.</summary>
    public IActorRef Actor => actor;

    /// <summary>The actor's path in UTF-8 without its UID, as peers address it. Received envelopes are compared with it.</summary>
    public byte[] AsRecipient { get; } = Encoding.UTF8.GetBytes(actor.Path.ToStringWithAddress(own));

    /// <summary>The actor's path in UTF-8 with its UID, which outgoing envelopes name as their sender.</summary>
    public byte[] AsSender { get; } = Encoding.UTF8.GetBytes(actor.Path.ToSerializationFormatWithAddress(own));
}
