using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Log lines about founding a stream with existing data. Events 510 to 514, and 516.</summary>
internal static class ImportLogLines
{
    public static void Importing(ILoggingAdapter log, StreamId stream, NodeId node, string progress) =>
        log.Event(510).Info("Stream {Stream} node {Node}: {Progress}", stream, node, progress);

    public static void Imported(ILoggingAdapter log, StreamId stream, NodeId node, string file, int tables, long rows, int version) =>
        log.Event(511).Info(
            "Stream {Stream} node {Node}: imported {File}, with {Rows} rows in {Tables} tables, as version {Version}",
            stream, node, file, rows, tables, version);

    public static void NotImported(ILoggingAdapter log, StreamId stream, NodeId node, string source) =>
        log.Event(512).Warning(
            "Stream {Stream} node {Node} does not import {Source}, because the stream exists already. If it was founded with that data, "
            + "move the source away. If not, and you need it, stop all nodes and move their data aside",
            stream, node, source);

    public static void LacksFile(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(513).Warning("Stream {Stream} node {Node} waits for a node that has its data: {Reason}", stream, node, reason);

    public static void FilesDiffer(ILoggingAdapter log, StreamId stream, NodeId node, string difference) =>
        log.Event(516).Error("Stream {Stream} node {Node} does not serve: {Reason}", stream, node, difference);

    public static void StateIgnored(ILoggingAdapter log, StreamId stream, NodeId node) =>
        log.Event(514).Warning(
            "Stream {Stream} node {Node} is prepared with an empty state, because BootstrapOptions.LastLogIndex is 0. "
            + "Set it to 1 or more to start with the state of BootstrapOptions.StateMachine",
            stream, node);
}
