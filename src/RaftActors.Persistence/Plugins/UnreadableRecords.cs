using Akka.Event;
using RaftActors.Logs;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>Names a record that the application's serializers or adapters cannot read, and the command that shows it.</summary>
/// <remarks>A recovery only logs that, because actors may tell their own exceptions apart in <c>OnRecoveryFailure</c>.</remarks>
internal sealed class UnreadableRecords(IReadOnlyList<string> voters, string stream, ILoggingAdapter log)
{
    public string Describe(string id, StoredEvent stored, Exception cause) =>
        $"Event {stored.SequenceNr} of '{id}', at offset {stored.Offset}, cannot be read: {Reason(cause)} "
        + Advice("events", $"--offset {stored.Offset}");

    public void Log(string id, StoredEvent stored, Exception cause) => LogLines.Unreadable(log, Describe(id, stored, cause));

    public void Log(SnapshotRecord snapshot, Exception cause) => LogLines.Unreadable(
        log,
        $"Snapshot {snapshot.SequenceNr} of '{snapshot.Id}' cannot be read: {Reason(cause)} "
        + Advice("snapshots", $"--id {Quoted(snapshot.Id)} --snapshot {snapshot.SequenceNr}"));

    private static string Reason(Exception cause) => cause.FullMessage().TrimEnd().TrimEnd('.') + ".";

    // For a POSIX shell.
    private static string Quoted(string word) =>
        word.Length > 0 && word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '/' or ':' or '@' or ',')
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private string Advice(string verb, string record) =>
        $"This command shows it, and with 'replace' or 'remove' in place of '{verb}' it repairs it: raftactors persistence {verb} {record}"
        + $" --nodes {Quoted(string.Join(',', voters))}"
        + (stream == new RaftPersistenceOptions().Stream ? "" : $" --stream {Quoted(stream)}");
}
