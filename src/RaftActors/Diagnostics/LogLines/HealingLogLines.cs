using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about members that are healed after the loss of their disk. Events 1030 to 1039.</summary>
internal static class HealingLogLines
{
    public static void Began(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member) =>
        log.Event(1030).Warning(
            "Stream {Stream} node {Node}: node {Member} returned with an empty disk and is being healed. It is a learner until it has "
            + "caught up. Find out why it lost its data",
            stream, node, member);

    public static void Ended(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member, StreamMembership membership) =>
        log.Event(1031).Info(
            "Stream {Stream} node {Node}: the healing of node {Member} has ended with {Membership}", stream, node, member, membership);
}
