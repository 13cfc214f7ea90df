using Akka.Actor;
using Akka.Remote.Transport;
using RaftActors.Internal.Network.Adapter;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace RaftActors.Internal.Network;

/// <summary>Named in <c>akka.remote.adapters</c> (serializers.conf); Akka.Remote creates it.</summary>
internal sealed class AdapterProvider : ITransportAdapterProvider
{
    /// <summary>The name in <c>applied-adapters</c>.</summary>
    public const string Name = "raft-actors";

    public AkkaTransport Create(AkkaTransport wrappedTransport, ExtendedActorSystem system) =>
        new TransportAdapter(wrappedTransport, system);
}
