using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>Compares the address that the member list gives this node with the one at which it listens.</summary>
internal static class OwnAddress
{
    public static bool IsSame(string listed, Address own)
    {
        Address member = PeerAddress.Resolve(listed, own);
        return member.Port == own.Port
            && string.Equals(member.Host?.Trim('[', ']'), own.Host?.Trim('[', ']'), StringComparison.OrdinalIgnoreCase);
    }

    public static string Explain(Address own) =>
        $"this node listens as {own.Host}:{own.Port} (akka.remote.dot-netty.tcp), and Akka.Remote drops what is sent to any other address, "
        + "even to another name of the same machine: no leader would be elected. "
        + "Use the same host and port in both; to listen on 0.0.0.0 or another port, set public-hostname and public-port";

    /// <summary>
    /// Warns when peers cannot reach this member. A stream may have been moved since its members were written down, so it starts all the
    /// same.
    /// </summary>
    public static void Check(StreamDefinition definition, IPeerTransport transport, ExtendedActorSystem system, ILoggingAdapter log)
    {
        Member? self = definition.Members.FirstOrDefault(m => m.Id == definition.NodeId);
        if (transport is not AkkaRemoteTransport || definition.Join || definition.Members.Length < 2 || self is null)
        {
            return;
        }

        Address own = system.Provider.DefaultAddress;
        if (own.Port is not null && PeerAddress.IsValid(self.Address) && !IsSame(self.Address, own))
        {
            LogLines.OtherAddressListed(log, definition.Id, definition.NodeId, self.Address, Explain(own));
        }
    }
}
