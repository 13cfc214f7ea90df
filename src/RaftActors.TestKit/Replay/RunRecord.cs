using RaftActors.Features.Commands;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;
using RaftActors.TestKit.Invariants;

namespace RaftActors.TestKit.Replay;

/// <summary>What has happened in a run with faults: its committed log, what the members have shown, and the story for the user.</summary>
internal sealed class RunRecord(CommittedHistory committed, Func<TimeSpan> now)
{
    private readonly Dictionary<EntryId, EntryBatch> _stored = [];
    private readonly List<EntryId> _log = [];
    private readonly List<Observation> _observations = [];

    // A line with an index is that of a command. Its reply is added when the single instance has applied it.
    private readonly List<(string Text, LogIndex Index, TimeSpan At)> _story = [];
    private TimeSpan? _endsAt;

    /// <summary>When the story ends: at the failure, or else with the run.</summary>
    public TimeSpan EndsAt => _endsAt ?? now();

    /// <summary>The entries that the check has made to throw.</summary>
    public HashSet<EntryId> Injected { get; } = [];

    /// <summary>The entries that the cluster has decided to skip.</summary>
    public HashSet<LogIndex> Skipped { get; } = [];

    /// <summary>The replies of the single instance.</summary>
    public Dictionary<LogIndex, Reply> Replies { get; } = [];

    public IEnumerable<(LogEntry Entry, LogRules? Rules)> Log => _log.Select(id => (Entry(id), LogRules.Of(_stored[id])));

    public ILookup<LogIndex, Observation> Observations => _observations.ToLookup(seen => seen.Index);

    public IEnumerable<string> Story => _story.Select(line =>
        Replies.GetValueOrDefault(line.Index) is { Value: not ([] or [ValueCodec.Null]) } reply ? $"{line.Text} -> {reply}" : line.Text);

    public static string Describe(LogEntry entry)
    {
        CommandEnvelope envelope = CommandEnvelope.Read(entry.Data);
        string command = ObjectCodec.Describe(CommandVersion.Unwrap(envelope.Command).Span);

        // A type's name begins with its namespace and a slash, which would fill much of each line.
        command = command[(command.Split(' ', '<', '[')[0].IndexOf('/', StringComparison.Ordinal) + 1)..];
        return envelope.Kind == EnvelopeKind.Timer ? $"{command} from the timer '{envelope.Key}'" : command;
    }

    public LogEntry Entry(EntryId id) => _stored[id][id.Index];

    public void OnStored(EntryBatch batch)
    {
        foreach (LogEntry entry in batch)
        {
            _stored.TryAdd(entry.Id, batch);
        }
    }

    public void Tell(string line)
    {
        CatchUp();
        _story.Add((line, LogIndex.Zero, now()));
    }

    public void Add(Observation seen)
    {
        CatchUp();
        _observations.Add(seen with { StoryLength = _story.Count, At = now() });
    }

    public void EndStoryAt(Observation seen)
    {
        _endsAt = seen.At;
        _story.RemoveRange(seen.StoryLength, _story.Count - seen.StoryLength);
        _story.RemoveAll(line => line.Index > seen.Index);
    }

    public void EndStoryAt(LogIndex command)
    {
        int length = _story.FindIndex(line => line.Index == command) + 1;
        _endsAt = _story[length - 1].At;
        _story.RemoveRange(length, _story.Count - length);
    }

    /// <summary>Takes over the entries that were committed since the last call.</summary>
    public void CatchUp()
    {
        while (_log.Count < committed.Indexes.Count)
        {
            LogIndex index = committed.Indexes[_log.Count];
            EntryId id = new(committed.TermAt(index), index);
            _log.Add(id);
            if (Entry(id) is { Kind: EntryKind.Normal } entry && CommandEnvelope.HasCommand(entry.Data))
            {
                _story.Add(($"entry {index}: {Describe(entry)}", index, now()));
            }
            else if (LogRules.Of(_stored[id]) is { Skipped: [var skipped] } rules && Skipped.Add(skipped))
            {
                Reply failure = new(null, rules.Failure ?? "skipped by an operator");
                _observations.Add(new Observation.Result("the cluster", skipped, failure) { StoryLength = _story.Count, At = now() });
            }
        }
    }
}
