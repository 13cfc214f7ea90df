using System.CommandLine;
using RaftActors.Internal.Operations.Requests;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors skip</c>: shows an entry that stops every member and, with a confirmation, skips it.</summary>
internal static class SkipCommand
{
    public static Command Create()
    {
        Option<long> index = new("--index") { Description = "The entry's log index, as 'raftactors status' names it.", Required = true };
        Option<bool> all = new("--all") { Description = "Also the later entries and the due timers that fail in the same way." };
        Option<string?> confirm = new("--confirm")
        {
            Description = "The words 'skip entry INDEX', or with --all those that it prints. Without them it only shows the entries.",
        };
        return new OperatorOptions(10).On(
            new Command("skip", "Show an entry that stops the state machine of every member, and skip it permanently.")
            {
                index, all, confirm,
            },
            parsed => async (stream, _, cancel) =>
            {
                LogIndex entry = new(parsed.GetValue(index));
                string words = $"skip entry {entry}";
                string given = parsed.GetValue(confirm) ?? string.Empty;
                RepairAnswer answer = await (parsed.GetValue(all)
                    ? ((RemoteStreamOperator)stream).SkipAllAsync(entry, given, cancel)
                    : stream.SkipEntryAsync(entry, given == words, cancel)).ConfigureAwait(false);
                if (answer.Outcome == RepairOutcome.Unconfirmed)
                {
                    string? several = answer.Confirmation;
                    await Console.Error.WriteLineAsync(several is null ? Preview(answer, entry, words) : PreviewAll(answer, several))
                        .ConfigureAwait(false);
                }

                return answer.ToJson();
            });
    }

    private static string Preview(RepairAnswer answer, LogIndex entry, string words) => $"""
        Entry {entry}: {Printable(answer.Entry ?? string.Empty)}
        No member has got past this entry. If it was applied before the last deployment, go back to that version.
        With --all, the command also shows the later entries and due timers that fail in the same way.
        Nothing was changed. To skip the entry for good, add: --confirm "{words}"
        """;

    private static string PreviewAll(RepairAnswer answer, string words) => $"""
        {string.Join(Environment.NewLine, (answer.Entry ?? string.Empty).Split('\n').Select(Printable))}
        No member has got past the first of these. If it was applied before the last deployment, go back to that version.
        Nothing was skipped. To skip them for good, add: --confirm "{Printable(words)}"
        """;

    // An entry is a client's data: it must not control the terminal.
    private static string Printable(string text) => TerminalText.Clean(string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c)));
}
