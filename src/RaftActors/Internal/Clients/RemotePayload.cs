using Akka.Actor;
using RaftActors.Remoting;

namespace RaftActors.Internal.Clients;

/// <summary>
/// Messages between a client and a remote member are not fragmented. Akka.Remote drops one that exceeds a frame, which the client could
/// not tell from a dead member.
/// </summary>
internal static class RemotePayload
{
    // The paths of sender and recipient, and the message's own fields.
    private const int EnvelopeBytes = 512;

    public static int LimitOf(ActorSystem system) =>
        (int)Math.Min(AkkaRemoteTransport.FrameSizeOf(system.Settings.Config, out _) - EnvelopeBytes, int.MaxValue);

    public static string TooLarge(string what, int bytes, int limit) =>
        $"the {what} has {bytes} bytes, but only {limit} can pass between a client and a member on another node. "
        + "Raise akka.remote.dot-netty.tcp.maximum-frame-size on both";
}
