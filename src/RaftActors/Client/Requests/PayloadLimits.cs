using Akka.Actor;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// What a caller is told about a query, answer or result that is too large. <c>max-message-bytes</c> holds on every path. A frame limits
/// only plain messages to <see cref="RaftStream.Ref"/>: Akka.Remote would drop those, which looks like a dead member.
/// </summary>
internal static class PayloadLimits
{
    /// <summary>The bytes of a frame that are reserved for the paths of sender and recipient, and for the message's own fields.</summary>
    private const int EnvelopeBytes = 512;

    /// <summary>Returns the largest payload, in bytes, that fits into one Akka.Remote frame of this actor system.</summary>
    public static int FrameOf(ActorSystem system) =>
        (int)Math.Min(AkkaRemoteTransport.FrameSizeOf(system.Settings.Config, out _) - EnvelopeBytes, int.MaxValue);

    /// <summary>
    /// Returns the error text for a payload that exceeds a frame on a path without fragments. <paramref name="what"/> names it, such as
    /// "query".
    /// </summary>
    public static string ExceedsFrame(string what, int bytes, int limit) =>
        $"the {what} has {bytes} bytes, but only {limit} can pass in a plain actor message. "
        + "Use a StreamClient, or raise akka.remote.dot-netty.tcp.maximum-frame-size on both nodes";

    /// <summary>
    /// Returns the error text for a payload that exceeds <c>max-message-bytes</c>. <paramref name="what"/> names it, such as "query".
    /// </summary>
    public static string ExceedsMessage(string what, long bytes, int limit) =>
        $"the {what} has {bytes} bytes, more than raft-actors.remoting.max-message-bytes ({limit} bytes)";

    /// <summary>Creates the failure of a read that is too large. It is not retried, since every member would give the same.</summary>
    public static ReadFailed OfRead(string reason) => new(reason, NodeId.None, CanRetry: false);

    /// <summary>Creates the answer for a command that was applied, but whose result is too large to be returned.</summary>
    public static ProposalRefused OfResult(string reason) =>
        new(RefusalCode.SessionResultForgotten, $"the command was applied, but {reason}");
}
