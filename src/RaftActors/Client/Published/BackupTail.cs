using System.Runtime.CompilerServices;
using RaftActors.Features.Skips;
using RaftActors.Features.Versions;

namespace RaftActors.Internal.Client.Published;

/// <summary>
/// A member's committed entries that are not in the backup folder yet, and when they were committed. The node's actor adds to it, and the
/// writer of the folder takes from it, also after the stream has ended. Thread-safe.
/// </summary>
/// <param name="nodeBytes">The size of the batches in all tails of this node.</param>
internal sealed class BackupTail(StrongBox<long> nodeBytes)
{
    /// <summary>
    /// The most bytes of batches in all tails of a node. Further entries are not kept here, and the backup reads them from the log.
    /// </summary>
    private const long MaxNodeBytes = 64 << 20;

    /// <summary>The estimated bytes of memory that a batch takes beside its encoded entries.</summary>
    private const int BatchOverhead = 128;

    /// <summary>With more commit marks than this, neighbouring ones are merged, which bounds the memory while the folder hangs.</summary>
    private const int MaxMarks = 16_384;

    /// <summary>
    /// How long unsaved entries keep the log from being compacted. A folder that fails for longer no longer holds the log.
    /// </summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();

    /// <summary>
    /// The unsaved batches in log order, each with the range of its entries that one commit has covered. Batches that exceeded the memory
    /// limit are absent.
    /// </summary>
    private readonly List<(EntryBatch Batch, LogIndex After, LogIndex Last)> _batches = [];

    /// <summary>
    /// The commit times of the unsaved entries in log order, each with the time on the node's clock at which it was added.
    /// </summary>
    private readonly List<(CommitMark Mark, TimeSpan NotedAt)> _marks = [];

    /// <summary>The entries that a committed decision skips, each with the index of that decision, until the decision is saved.</summary>
    private readonly List<(LogIndex Decision, SkippedEntry Entry)> _skips = [];

    /// <summary>The position that the node's actor has published last; null until the member has started.</summary>
    private BackupPosition? _position;

    /// <summary>
    /// The newest mark whose entries are saved, with an unknown slack. It dates those entries if they have to be saved again.
    /// </summary>
    private CommitMark _lastSavedMark = new(0, 0, CommitMark.Unknown);

    /// <summary>The index up to which the folder needs no more entries, as the backup loop has last reported.</summary>
    private LogIndex _saved;

    /// <summary>The last committed index that has been offered to the tail, whether or not its batch was kept.</summary>
    private LogIndex _added;

    /// <summary>The member's log position and role, as its actor has published them last; null until the member has started.</summary>
    public BackupPosition? Position
    {
        get
        {
            lock (_lock)
            {
                return _position;
            }
        }
    }

    /// <summary>
    /// The last index of the log that the member started with, by which the backup recognizes an old copy of its disk. Set before the first
    /// <see cref="Position"/>.
    /// </summary>
    public LogIndex? Recovered { get; set; }

    /// <summary>The commit index of the latest published <see cref="CommitMark"/>. All entries up to it have a commit time.</summary>
    public LogIndex Marked { get; private set; }

    /// <summary>When the oldest entry that the folder lacks was committed, on the node's clock; null if it lacks none.</summary>
    public TimeSpan? WaitingSince
    {
        get
        {
            lock (_lock)
            {
                return _saved < _position?.Last && _marks.Count > 0 ? _marks[0].NotedAt : null;
            }
        }
    }

    /// <summary>
    /// The index after which the log must not be compacted, because the folder lacks those entries; null once they have waited longer than
    /// <see cref="MaxHold"/>.
    /// </summary>
    public LogIndex? HoldAt(TimeSpan now)
    {
        lock (_lock)
        {
            return _marks.Count > 0 && now - _marks[0].NotedAt > MaxHold ? null : _saved;
        }
    }

    /// <summary>Whether the folder and this tail together have the entries of a range.</summary>
    public bool Covers(LogIndex after, LogIndex last)
    {
        lock (_lock)
        {
            return ConsecutiveBatchesAfter(LogIndex.Max(after, _saved)).Select(static item => item.Last).LastOrDefault(_saved) >= last;
        }
    }

    /// <summary>
    /// Stores the member's current position, and the mark that dates its newly committed entries, if there are any. The node's actor calls
    /// it after each message.
    /// </summary>
    public void Publish(in BackupPosition position, CommitMark? mark, TimeSpan now)
    {
        lock (_lock)
        {
            _position = position;
            if (mark is { } added)
            {
                AddMark(added, now);
                Marked = new LogIndex(added.Index);
            }
        }
    }

    /// <summary>
    /// Keeps references to newly committed batches until they are saved, as far as the node's memory limit allows, and notes the skip
    /// decisions among them.
    /// </summary>
    public void Add(Effect.Commit commit)
    {
        lock (_lock)
        {
            for (int i = 0; i < commit.Batches.Count; i++)
            {
                EntryBatch batch = commit.Batches[i];
                LogIndex after = LogIndex.Max(LogIndex.Max(batch.FirstIndex, commit.First).Previous, LogIndex.Max(_added, _saved));
                LogIndex last = LogIndex.Min(batch.LastIndex, commit.Last);
                if (last <= after)
                {
                    continue;
                }

                _added = last;
                if (LogRules.Of(batch) is { } rules)
                {
                    AddSkips(last, rules);
                }

                if (Volatile.Read(ref nodeBytes.Value) + SizeOf(batch) <= MaxNodeBytes)
                {
                    Interlocked.Add(ref nodeBytes.Value, SizeOf(batch));
                    _batches.Add((batch, after, last));
                }
            }
        }
    }

    /// <summary>
    /// Returns the consecutive batches after an index, up to about this size, and the last committed index in them. The first batch may
    /// begin earlier, and the last may end later.
    /// </summary>
    public (List<EntryBatch> Batches, LogIndex Last) Read(LogIndex after, long maxBytes)
    {
        List<EntryBatch> batches = [];
        lock (_lock)
        {
            foreach ((EntryBatch batch, _, LogIndex last) in ConsecutiveBatchesAfter(after))
            {
                // A batch that was committed in parts is listed once for each.
                if (batches.Count == 0 || batches[^1] != batch)
                {
                    if (maxBytes <= 0)
                    {
                        break;
                    }

                    batches.Add(batch);
                    maxBytes -= batch.Encoded.Length;
                }

                after = last;
            }
        }

        return (batches, after);
    }

    /// <summary>
    /// The commit marks that date the entries after one index up to another. The last mark is cut to end with that range.
    /// </summary>
    public List<CommitMark> MarksOf(long after, long last)
    {
        List<CommitMark> marks = [];
        lock (_lock)
        {
            foreach (CommitMark mark in _marks.Select(static noted => noted.Mark).Prepend(_lastSavedMark).Where(mark => mark.Index > after))
            {
                marks.Add(mark with { Index = Math.Min(mark.Index, last) });
                if (mark.Index >= last)
                {
                    break;
                }
            }
        }

        return marks;
    }

    /// <summary>The entries up to an index that are skipped by a decision which is not saved yet.</summary>
    public SkippedEntry[] SkipsUpTo(LogIndex last)
    {
        lock (_lock)
        {
            return [.. _skips.Select(static skip => skip.Entry).Where(entry => entry.Index <= last)];
        }
    }

    /// <summary>
    /// Records that the folder needs no entries up to this index any more, and frees their batches, marks and skip decisions.
    /// </summary>
    public void OnSaved(LogIndex index)
    {
        lock (_lock)
        {
            _saved = index;
            Interlocked.Add(ref nodeBytes.Value, -_batches.Where(item => item.Last <= index).Sum(static item => SizeOf(item.Batch)));
            _batches.RemoveAll(item => item.Last <= index);
            _skips.RemoveAll(skip => skip.Decision <= index);
            int saved = _marks.FindLastIndex(noted => noted.Mark.Index <= index.Value) + 1;
            _lastSavedMark = saved == 0 ? _lastSavedMark : _marks[saved - 1].Mark with { Slack = CommitMark.Unknown };
            _marks.RemoveRange(0, saved);
            if (_marks.Count == 0)
            {
                _marks.TrimExcess();
                _batches.TrimExcess();
            }
        }
    }

    /// <summary>The bytes that a batch counts against the node's memory limit.</summary>
    private static long SizeOf(EntryBatch batch) => batch.Encoded.Length + BatchOverhead;

    /// <summary>
    /// Remembers the entries that the decision at this index skips, for <see cref="SkipsUpTo"/>. The caller holds the lock.
    /// </summary>
    private void AddSkips(LogIndex decision, LogRules rules) =>
        _skips.AddRange(rules.Skipped.Select(entry => (decision, new SkippedEntry(entry, rules.Failure))));

    /// <summary>
    /// Yields the kept batches that continue the log after an index, and stops at the first hole. The caller holds the lock.
    /// </summary>
    private IEnumerable<(EntryBatch Batch, LogIndex After, LogIndex Last)> ConsecutiveBatchesAfter(LogIndex after)
    {
        foreach ((EntryBatch Batch, LogIndex After, LogIndex Last) item in _batches)
        {
            if (item.After > after)
            {
                yield break;
            }

            if (item.Last > after)
            {
                after = item.Last;
                yield return item;
            }
        }
    }

    /// <summary>
    /// Appends a commit mark, or extends the last one if it has the same time and slack. A mark for entries that another node has already
    /// saved only replaces <see cref="_lastSavedMark"/>. The caller holds the lock.
    /// </summary>
    private void AddMark(CommitMark mark, TimeSpan now)
    {
        if (mark.Index <= _saved.Value)
        {
            _lastSavedMark = mark with { Slack = CommitMark.Unknown };
        }
        else if (_marks is [.., var last] && (last.Mark.Time, last.Mark.Slack) == (mark.Time, mark.Slack))
        {
            _marks[^1] = (mark, last.NotedAt);
        }
        else
        {
            _marks.Add((mark, now));
            if (_marks.Count > MaxMarks)
            {
                Coarsen((now - _marks[0].NotedAt).Ticks / (MaxMarks / 4));
            }
        }
    }

    /// <summary>
    /// Merges marks that were added at most so many ticks apart, so that a folder that hangs costs precision instead of memory.
    /// </summary>
    private void Coarsen(long ticks)
    {
        int kept = 0;
        for (int i = 1; i < _marks.Count; i++)
        {
            if ((_marks[i].NotedAt - _marks[kept].NotedAt).Ticks <= ticks)
            {
                _marks[kept] = (_marks[kept].Mark.Join(_marks[i].Mark), _marks[kept].NotedAt);
            }
            else
            {
                kept++;
                _marks[kept] = _marks[i];
            }
        }

        _marks.RemoveRange(kept + 1, _marks.Count - kept - 1);
    }
}
