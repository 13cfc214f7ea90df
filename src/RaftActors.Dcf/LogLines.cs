using Akka.Event;
using RaftActors.Logs;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>Every line that this face of RaftActors logs.</summary>
internal static class LogLines
{
    public static void FirstStart(ILoggingAdapter log, NodeId node, string path) =>
        log.Event(301).Info("Node {Node}: first start, the cluster configuration is written to {Path}.", node, path);

    public static void ConfigurationIgnored(ILoggingAdapter log, NodeId node, string path) =>
        log.Event(302).Info(
            "Node {Node}: the cluster configuration comes from {Path}; the one passed to StartAsync is ignored.",
            node, path);

    public static void MembersIgnored(ILoggingAdapter log, NodeId node, string given, string stored) =>
        log.Event(309).Warning(
            "Node {Node}: the configuration lists the members ({Given}), but the first start stored ({Stored}). Only addresses are "
            + "taken from the configuration; change members with AddMemberAsync and RemoveMemberAsync.",
            node, given, stored);

    public static void NodesMoved(ILoggingAdapter log, NodeId node, IEnumerable<string> moved, string path) =>
        log.Event(303).Warning(
            "Node {Node}: the configuration moves {Moved}. The new addresses are written to {Path}; the rest of it is ignored.",
            node, string.Join(", ", moved), path);

    public static void CertificateEnds(ILoggingAdapter log, string subject, string day, string certificate, string key) =>
        log.Event(304).Warning(
            "The certificate {Subject} of this node expires on {Day}. Replace the files in {CertificateParameter} and {KeyParameter}, "
            + "and restart the node.",
            subject, day, certificate, key);

    public static void CertificateRefused(ILoggingAdapter log, string? subject, string peer, string reason, long suppressed) =>
        log.Event(305).Warning(
            "The certificate [{Subject}] of {Peer} is refused: {Reason} ({Suppressed} similar messages suppressed)",
            subject, peer, reason, suppressed);

    public static void PassiveNodeWaits(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(306).Info(
            "Stream {Stream}: replication to the passive node {Node} is paused: {Reason}",
            stream, node, reason);

    public static void NotPaced(ILoggingAdapter log, StreamId stream, string reason) =>
        log.Event(307).Debug(
            "Stream {Stream}: flow control for the passive nodes failed: {Reason}",
            stream, reason);

    public static void LevelComesLate(ILoggingAdapter log, string parameter, string level) =>
        log.Event(308).Warning(
            "{Parameter}: running components keep the log level that this node started with, {Level}. Set it before the start to see "
            + "all messages.",
            parameter, level);
}
