using System.CommandLine;
using RaftActors.Node.Migration;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary><c>raftactors persistence events</c> and <c>snapshots</c>. They need none of the application's types.</summary>
internal static class ShowCommand
{
    public static Command Create(bool ofEvents)
    {
        Command command = ofEvents
            ? new("events", "Show the events of a persistence ID, or the one at an offset.")
            : new("snapshots", "Show the snapshots of a persistence ID.");
        RecordOptions records = new(command, hasEvents: ofEvents, hasSnapshots: !ofEvents);
        Option<string?> save = new("--save") { Description = "Write the payload of one record to this new file, for editing." };
        FormatOptions format = new();
        Array.ForEach<Option>([save, format.Json, format.Table], command.Options.Add);
        return JournalTarget.On(command, async (parsed, journal) =>
        {
            if (parsed.GetValue(save) is { } path)
            {
                JournalRecord one = records.IsSingle(parsed)
                    ? await records.ReadOneAsync(parsed, journal).ConfigureAwait(false)
                    : throw new MigrationException($"--save needs {(ofEvents ? "--event or --offset" : "--snapshot")}.", ExitCode.Usage);
                return await SaveAsync(one, journal, path).ConfigureAwait(false);
            }

            bool isEmpty = true;
            using (Listing listing = new(RecordText.Header(ofEvents), format.IsJson(parsed)))
            {
                await foreach (JournalRecord record in records.Read(parsed, journal).ConfigureAwait(false))
                {
                    byte[] bytes = await journal.LoadAsync(record, isWhole: listing.Json is not null).ConfigureAwait(false);
                    Print(listing, record, bytes, records.IsSingle(parsed));
                    isEmpty = false;
                }
            }

            return !isEmpty ? ExitCode.Ok : await ExitCode.FailAsync(
                TerminalText.Clean(await records.WhyNoneAsync(parsed, journal).ConfigureAwait(false)),
                records.IsSingle(parsed) ? ExitCode.Failure : ExitCode.Ok).ConfigureAwait(false);
        });
    }

    private static void Print(Listing listing, JournalRecord record, byte[] bytes, bool isSingle)
    {
        if (listing.Json is { } json)
        {
            RecordText.WriteJson(json, record, bytes);
        }
        else if (isSingle)
        {
            Console.Out.WriteLine(RecordText.Details(record, bytes, 0, Limits.Inline));
        }
        else
        {
            listing.Add(RecordText.Row(record, bytes));
        }
    }

    private static async Task<int> SaveAsync(JournalRecord record, RemoteJournal journal, string path)
    {
        byte[] bytes = await journal.LoadAsync(record, isWhole: true).ConfigureAwait(false);
        await PayloadFile.SaveAsync(path, bytes).ConfigureAwait(false);
        await Console.Error.WriteLineAsync(TerminalText.Clean($"Saved {bytes.Length} bytes of {record} in {path}.")).ConfigureAwait(false);
        return ExitCode.Ok;
    }
}
