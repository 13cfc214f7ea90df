using Akka.Event;

namespace RaftActors.Hosting.Catalog;

/// <summary>The log lines about catalogs.</summary>
internal static class CatalogLogLines
{
    public static void StepFailed(ILoggingAdapter log, string catalog, StreamId stream, string reason) =>
        log.Event(640).Warning("Catalog {Catalog}: stream {Stream} will be retried: {Reason}", catalog, stream, reason);

    public static void Deleted(ILoggingAdapter log, string catalog, StreamId stream) =>
        log.Event(641).Info("Catalog {Catalog}: this node has deleted its replica of stream {Stream}.", catalog, stream);

    public static void Draining(ILoggingAdapter log, string catalog, NodeId node, int replicas) =>
        log.Event(642).Info("Catalog {Catalog}: node {Node} is being drained of {Replicas} replicas.", catalog, node, replicas);

    public static void OtherRange(ILoggingAdapter log, string catalog, string reason) =>
        log.Event(643).Error("Catalog {Catalog} starts no streams on this node: {Reason}.", catalog, reason);

    public static void Crashed(ILoggingAdapter log, Exception cause, string catalog) =>
        log.Event(644).Error(cause, "Catalog {Catalog} has stopped working on this node. Restart the process.", catalog);
}
