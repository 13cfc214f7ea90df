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
            "Node {Node}: the cluster configuration comes from {Path}; the one given to this start is ignored.",
            node, path);

    public static void MembersIgnored(ILoggingAdapter log, NodeId node, string given, string stored) =>
        log.Event(309).Warning(
            "Node {Node}: this start is given the members ({Given}), but the first start stored ({Stored}). Only addresses are taken "
            + "from the configuration; members change through AddMemberAsync and RemoveMemberAsync.",
            node, given, stored);

    public static void NodesMoved(ILoggingAdapter log, NodeId node, IEnumerable<string> moved, string path) =>
        log.Event(303).Warning(
            "Node {Node}: the configuration given to this start moves {Moved}; that is written to {Path}, and nothing else of it counts.",
            node, string.Join(", ", moved), path);

    public static void CertificateEnds(ILoggingAdapter log, string subject, string day, string certificate, string key) =>
        log.Event(304).Warning(
            "The certificate {Subject} of this node ends on {Day}. Put a new one in the place of the files in {CertificateParameter} and "
            + "{KeyParameter}, and start the node again.",
            subject, day, certificate, key);

    public static void CertificateRefused(ILoggingAdapter log, string? subject, string peer, string reason, long suppressed) =>
        log.Event(305).Warning(
            "The certificate [{Subject}] of {Peer} is refused: {Reason} ({Suppressed} more since the last such line)",
            subject, peer, reason, suppressed);

    public static void PassiveNodeWaits(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(306).Info("Stream {Stream}: the passive node {Node} gets nothing for now: {Reason}", stream, node, reason);

    public static void NotPaced(ILoggingAdapter log, StreamId stream, string reason) =>
        log.Event(307).Debug("Stream {Stream}: the passive nodes could not be paced: {Reason}", stream, reason);

    public static void LevelComesLate(ILoggingAdapter log, string parameter, string level) =>
        log.Event(308).Warning(
            "{Parameter}: what runs already logs no more than at the start of this node, {Level}. Set it before the start to see "
            + "everything.",
            parameter, level);
}
