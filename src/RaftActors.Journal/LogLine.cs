using System.Globalization;
using Akka.Event;
using RaftActors.Logs;

namespace RaftActors.Journal;

/// <summary>A line of the log, declared here once for each that the journal and the snapshot store have; any thread may make it.</summary>
/// <param name="Id">Its number.</param>
/// <param name="Level">How much it matters.</param>
/// <param name="Template">The words, with a name for each value.</param>
/// <param name="Values">The values.</param>
internal sealed record LogLine(int Id, LogLevel Level, string Template, params object[] Values)
{
    public Exception? Cause { get; private init; }

    public static LogLine Opened(string directory, long records, int ids, int segments, TimeSpan time) => new(
        101, LogLevel.InfoLevel,
        "The journal in {Directory} is open: {Records} records, {PersistenceIds} persistence ids, {Segments} segments, {Milliseconds} ms.",
        directory, records, ids, segments, (long)time.TotalMilliseconds);

    public static LogLine TornWrite(string file, long offset) => new(
        102, LogLevel.WarningLevel,
        "{File} ends at offset {Offset} with a torn write from a crash; it was never acknowledged and is discarded.",
        file, offset);

    public static LogLine HasRoomAgain(string directory) => new(
        103, LogLevel.InfoLevel, "The journal in {Directory} has disk space again.", directory);

    public static LogLine HasNoRoom(string directory, string reason) => new(
        104, LogLevel.WarningLevel,
        "The journal in {Directory} cannot create a new segment and refuses writes until it can; reads continue: {Reason}",
        directory, reason);

    public static LogLine Failed(Exception failure) => new(105, LogLevel.WarningLevel, "{Reason}", failure.Message);

    public static LogLine SegmentUnreadable(string path, string reason) => new(
        106, LogLevel.WarningLevel, "{File} cannot be read, so its disk space is not reclaimed: {Reason}", path, reason);

    public static LogLine SegmentNotDropped(string directory, string reason) => new(
        107, LogLevel.WarningLevel, "An obsolete segment in {Directory} cannot be deleted: {Reason}", directory, reason);

    public static LogLine NotOpened(Exception cause) =>
        new(108, LogLevel.ErrorLevel, "{Reason}", cause.Message) { Cause = cause };

    public static LogLine SnapshotUnusable(string path, string persistenceId, Exception cause) => new(
        109, LogLevel.ErrorLevel,
        "The snapshot {Path} of [{PersistenceId}] cannot be used; trying the previous one: {Reason}",
        path, persistenceId, cause.FullMessage())
    {
        Cause = cause,
    };

    public static LogLine SnapshotFilesNotRemoved(string reason) => new(
        110, LogLevel.WarningLevel, "Temporary snapshot files could not be removed: {Reason}", reason);

    public static LogLine WritePostponed(string directory, string reason) => new(
        111, LogLevel.WarningLevel,
        "The journal in {Directory} cannot complete a write, and refuses further writes until it can: {Reason}", directory, reason);

    public static LogLine WritesAgain(string directory) => new(
        112, LogLevel.InfoLevel, "The journal in {Directory} has completed the postponed write, and accepts writes again.", directory);

    public static LogLine WaitsForFile(string directory, string reason) => new(
        113, LogLevel.WarningLevel, "The journal in {Directory} opens when another program has closed a file: {Reason}", directory, reason);

    public static LogLine UnknownSetting(string plugin, string key, string allowed) => new(
        114, LogLevel.WarningLevel, "{Plugin} has no setting '{Key}', and ignores it. Its settings are: {Allowed}.", plugin, key, allowed);

    public void WriteTo(ILoggingAdapter log) => log.Event(Id).Log(Level, Cause, Template, Values);

    public override string ToString() =>
        $"{Id} {Template} {string.Join(", ", Values.Select(v => Convert.ToString(v, CultureInfo.InvariantCulture)))}";
}
