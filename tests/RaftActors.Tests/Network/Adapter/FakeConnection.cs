using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace RaftActors.Tests.Network.Adapter;

/// <summary>Discards what is written, or refuses it if it is closed. As a listener, it is an Akka.Remote that reads nothing.</summary>
internal sealed class FakeConnection(bool isOpen) : AssociationHandle(Address.AllSystems, Address.AllSystems), IHandleEventListener
{
    public override bool Write(ByteString payload) => isOpen;

    public void Notify(IHandleEvent ev)
    {
    }

    [Obsolete("As in the base class.")]
    public override void Disassociate()
    {
    }
}
