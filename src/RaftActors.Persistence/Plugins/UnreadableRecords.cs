using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>The errors for what the application's serializers or adapters cannot read. They name the command that shows it.</summary>
internal sealed class UnreadableRecords(IReadOnlyList<string> voters, string stream)
{
    public RaftActorsException Of(string id, StoredEvent stored, Exception cause) => new(
        $"Event {stored.SequenceNr} of '{id}', at offset {stored.Offset}, cannot be read: {Reason(cause)} "
        + Advice("events", $"--offset {stored.Offset}"),
        cause);

    public RaftActorsException Of(SnapshotRecord snapshot, Exception cause) => new(
        $"Snapshot {snapshot.SequenceNr} of '{snapshot.Id}' cannot be read: {Reason(cause)} "
        + Advice("snapshots", $"--id {Quoted(snapshot.Id)} --snapshot {snapshot.SequenceNr}"),
        cause);

    private static string Reason(Exception cause) => cause.Message.TrimEnd().TrimEnd('.') + ".";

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
