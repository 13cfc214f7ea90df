using Akka.Actor;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// What a caller is told about a query, answer or result that is too large. <c>max-message-bytes</c> holds on every path. A frame limits
/// only plain messages to <see cref="RaftStream.Ref"/> and earlier releases: Akka.Remote would drop those, which looks like a dead member.
/// </summary>
internal static class PayloadLimits
{
    // The paths of sender and recipient, and the message's own fields.
    private const int EnvelopeBytes = 512;

    public static int FrameOf(ActorSystem system) =>
        (int)Math.Min(AkkaRemoteTransport.FrameSizeOf(system.Settings.Config, out _) - EnvelopeBytes, int.MaxValue);

    public static string ExceedsFrame(string what, int bytes, int limit) =>
        $"the {what} has {bytes} bytes, but only {limit} can pass to or from release 0.4.0 or earlier, or in a plain actor message. "
        + "Upgrade, use a StreamClient, or raise akka.remote.dot-netty.tcp.maximum-frame-size on both nodes";

    public static string ExceedsMessage(string what, long bytes, int limit) =>
        $"the {what} has {bytes} bytes, more than raft-actors.remoting.max-message-bytes ({limit} bytes)";

    public static ReadFailed OfRead(string reason) => new(reason, NodeId.None, CanRetry: false);

    public static ProposalRefused OfResult(string reason) =>
        new(RefusalCode.SessionResultForgotten, $"the command was applied, but {reason}");
}
