using System.CommandLine;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors skip</c>: shows an entry that stops every member and, with a confirmation, skips it.</summary>
internal static class SkipCommand
{
    public static Command Create()
    {
        Option<long> index = new("--index") { Description = "The entry's log index, as 'raftactors status' names it.", Required = true };
        Option<string?> confirm = new("--confirm") { Description = "The words 'skip entry INDEX'. Without them it only shows the entry." };
        return new OperatorOptions(10).On(
            new Command("skip", "Show an entry that stops the state machine of every member, and skip it permanently.") { index, confirm },
            parsed => async (stream, _, cancel) =>
            {
                LogIndex entry = new(parsed.GetValue(index));
                string words = $"skip entry {entry}";
                RepairAnswer answer = await stream.SkipEntryAsync(entry, parsed.GetValue(confirm) == words, cancel).ConfigureAwait(false);
                if (answer.Outcome == RepairOutcome.Unconfirmed)
                {
                    // The entry is a client's data: it must not control the terminal.
                    string shown = string.Concat((answer.Entry ?? string.Empty).Select(c => char.IsControl(c) ? ' ' : c));
                    await Console.Error.WriteLineAsync($"""
                        Entry {entry}: {shown}
                        Every member has stopped at this entry. If it was applied before the last deployment, go back to that version.
                        Nothing was changed. To skip the entry for good, add: --confirm "{words}"
                        """).ConfigureAwait(false);
                }

                return answer.ToJson();
            });
    }
}
