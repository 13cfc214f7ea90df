using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about the founding of streams, and about configuration that disagrees with stored data. Events 60 to 74.</summary>
internal static class FoundingLogLines
{
    public static void Founded(ILoggingAdapter log, StreamId stream, NodeId node, string membership) =>
        log.Event(60).Info(
            "Stream {Stream} node {Node}: stored the founding membership ({Membership}). From now on the configuration supplies "
            + "addresses only",
            stream, node, membership);

    public static void FoundedByQuorum(ILoggingAdapter log, StreamId stream, NodeId node, string absent) =>
        log.Event(68).Warning(
            "Stream {Stream} node {Node}: founded a new, empty stream without nodes {Absent}. If one of them already holds its data, "
            + "there are two histories now. Leave wait-for-all-founders on to prevent this",
            stream, node, absent);

    public static void ReplacesAnother(ILoggingAdapter log, StreamId stream, NodeId node, string dropped) =>
        log.Event(69).Warning(
            "Stream {Stream} node {Node}: this node stays unready, because its build adds this stream and lacks stream {Dropped}, which "
            + "other nodes run. If the stream was renamed, give it its former id. Otherwise add and remove streams in separate deployments",
            stream, node, dropped);

    public static void Vetoed(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(70).Warning("Stream {Stream} node {Node} does not serve: {Reason}", stream, node, reason);

    public static void WaitsToBeAdded(ILoggingAdapter log, StreamId stream, NodeId node, string configured, string advice) =>
        log.Event(61).Warning(
            "Stream {Stream} node {Node}: the configuration lists {Configured}, but the stream already exists: {Advice}",
            stream, node, configured, advice);

    public static void ListDiffers(ILoggingAdapter log, StreamId stream, NodeId node, string configured, string stored) =>
        log.Event(62).Warning(
            "Stream {Stream} node {Node}: the configuration lists {Configured}, but the stored membership is {Stored}. The stored "
            + "membership applies; change it with 'raftactors members'",
            stream, node, configured, stored);

    public static void Conflict(ILoggingAdapter log, StreamId stream, NodeId node, string from, string evidence) =>
        log.Event(63).Error(
            "Stream {Stream} node {Node}: {From} belongs to another stream with the same number, a separately founded history "
            + "({Evidence}). Both keep their data and ignore each other. Correct the address, or decide which history to keep "
            + "(docs/operations/membership.md)",
            stream, node, from, evidence);

    public static void EmptyJournal(ILoggingAdapter log, NodeId node, string place) =>
        log.Event(66).Info("Node {Node} starts without data in {Place}", node, place);

    public static void NoHostRecord(ILoggingAdapter log, string file, string reason) =>
        log.Event(74).Warning(
            "The host's record {File} cannot be changed: {Reason}. Without it, a missing volume looks like a first start. Set "
            + "raft-actors.host-directory to a folder that this process can write to, outside of the data's volume",
            file, reason);
}
