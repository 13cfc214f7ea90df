using System.Text;
using Akka.Actor;

namespace RaftActors.Internal.Network.Adapter;

/// <summary><c>/user/raft</c> of this node, and its path as envelopes spell it.</summary>
internal sealed class FrameReceiver(IActorRef actor, Address own)
{
    public IActorRef Actor => actor;

    /// <summary>Without the actor's UID, as peers address it.</summary>
    public byte[] AsRecipient { get; } = Encoding.UTF8.GetBytes(actor.Path.ToStringWithAddress(own));

    public byte[] AsSender { get; } = Encoding.UTF8.GetBytes(actor.Path.ToSerializationFormatWithAddress(own));
}
