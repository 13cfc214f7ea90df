using System.CommandLine;
using System.CommandLine.Parsing;
using RaftActors.Node.Commands;
using RaftActors.Node.Migration;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary>The options that choose events or snapshots.</summary>
internal sealed class RecordOptions
{
    private readonly Option<string?> _id = Text("--id", "The persistence ID.");
    private readonly Option<long?> _event = Number("--event", "The sequence number of one event.", least: 1);
    private readonly Option<long?> _offset = Number("--offset", "The offset of one event, in place of --id.", least: 1);
    private readonly Option<long?> _snapshot = Number("--snapshot", "The sequence number of one snapshot.", least: 0);
    private readonly Option<long?> _from = Number("--from", "The first sequence number.", least: 0);
    private readonly Option<long?> _to = Number("--to", "The last sequence number.", least: 0);
    private readonly bool _hasEvents;

    /// <summary>A command for one kind of record also takes a range. One for both takes exactly one record.</summary>
    public RecordOptions(Command command, bool hasEvents, bool hasSnapshots)
    {
        _hasEvents = hasEvents;
        Option[] single = [.. hasEvents ? [_event, _offset] : (Option[])[], .. hasSnapshots ? [_snapshot] : (Option[])[]];
        Option[] range = hasEvents && hasSnapshots ? [] : [_from, _to];
        Array.ForEach([_id, .. single, .. range], command.Options.Add);
        string usage = range.Length == 0 ? "Give --id with --event or --snapshot, or --offset alone."
            : hasEvents ? "Give --id, optionally with --event or with --from and --to; or --offset alone."
            : "Give --id, optionally with --snapshot or with --from and --to.";
        command.Validators.Add(result =>
        {
            int choices = single.Count(IsGiven) + (range.Any(IsGiven) ? 1 : 0);
            if (IsGiven(_id) == IsGiven(_offset) || choices > 1 || choices + range.Length == 0)
            {
                result.AddError(usage);
            }

            bool IsGiven(Option option) => result.GetResult(option) is not null;
        });
    }

    public static Option<long?> Number(string name, string description, long least)
    {
        Option<long?> option = new(name) { Description = description };
        OptionRules.MustBe(option, $"a whole number from {least} to {long.MaxValue}", n => n is null || n >= least);
        return option;
    }

    /// <summary>For a persistence ID or a part of one.</summary>
    public static Option<string?> Text(string name, string description)
    {
        Option<string?> option = new(name) { Description = description };
        option.Validators.Add(result =>
        {
            try
            {
                Refusals.CheckId(result.Tokens is [.., Token token] ? token.Value : "");
            }
            catch (RaftActorsException e)
            {
                result.AddError($"{name}: {e.Message}");
            }
        });
        return option;
    }

    public bool IsSingle(ParseResult parsed) => (NumberIn(parsed) ?? parsed.GetValue(_offset)) is not null;

    public IAsyncEnumerable<JournalRecord> Read(ParseResult parsed, RemoteJournal journal)
    {
        (long from, long to) = (NumberIn(parsed) ?? parsed.GetValue(_from) ?? 0, NumberIn(parsed) ?? parsed.GetValue(_to) ?? long.MaxValue);
        return parsed.GetValue(_offset) is { } offset ? journal.EventAtAsync(offset)
            : IsOfEvents(parsed) ? journal.EventsAsync(parsed.GetValue(_id)!, from, to)
            : journal.SnapshotsAsync(parsed.GetValue(_id)!, from, to);
    }

    /// <exception cref="MigrationException">There is none.</exception>
    public async Task<JournalRecord> ReadOneAsync(ParseResult parsed, RemoteJournal journal) =>
        await Read(parsed, journal).FirstOrDefaultAsync().ConfigureAwait(false)
        ?? throw new MigrationException(await WhyNoneAsync(parsed, journal).ConfigureAwait(false));

    public async Task<string> WhyNoneAsync(ParseResult parsed, RemoteJournal journal)
    {
        if (parsed.GetValue(_id) is not { } id)
        {
            return $"There is no event at offset {parsed.GetValue(_offset)}.";
        }

        string kind = IsOfEvents(parsed) ? "event" : "snapshot";
        bool isRange = (parsed.GetValue(_from) ?? parsed.GetValue(_to)) is not null;
        StoredId numbers = await journal.NumbersOfAsync(id).ConfigureAwait(false);
        string wanted = NumberIn(parsed) is { } number ? $"{kind} {number}" : isRange ? $"{kind}s in this range" : $"{kind}s";
        return $"'{id}' has no {wanted}. " + numbers switch
        {
            { Highest: 0 } => "It has never written an event; 'raftactors persistence ids' lists the IDs.",
            { DeletedTo: 0 } => $"Its highest number is {numbers.Highest}.",
            _ => $"Its highest number is {numbers.Highest}, and its events up to {numbers.DeletedTo} are deleted.",
        };
    }

    private bool IsOfEvents(ParseResult parsed) => _hasEvents && parsed.GetValue(_snapshot) is null;

    private long? NumberIn(ParseResult parsed) => parsed.GetValue(_event) ?? parsed.GetValue(_snapshot);
}
