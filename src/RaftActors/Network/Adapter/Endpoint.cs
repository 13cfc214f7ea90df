using System.Text;
using Akka.Actor;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>The address of an actor system without the protocol, which each layer of Akka.Remote spells differently.</summary>
internal sealed record Endpoint(string System, string Host, int Port)
{
    /// <summary>In an address that an operator dials: whichever system listens there. No actor system can have this name.</summary>
    public const string AnySystem = "*";

    public static Endpoint Of(Address address) => new(address.System, address.Host ?? "", address.Port ?? 0);

    /// <summary>How the root path of this system ends, in UTF-8.</summary>
    public byte[] RootSuffix() => Encoding.UTF8.GetBytes($"@{Host}:{Port}/");

    public override string ToString() => $"{System}@{Host}:{Port}";
}
