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

    /// <summary>
    /// The most commit marks (records of when a range of entries was committed) that are kept apart. With more, neighbouring ones are
    /// merged, which bounds the memory while the backup folder hangs.
    /// </summary>
    private const int MaxMarks = 16_384;

    /// <summary>
    /// How long entries that the backup folder lacks keep the log from being compacted. If the folder fails for longer, the log is
    /// compacted all the same.
    /// </summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();

    /// <summary>
    /// The committed batches that the backup folder lacks, in log order. Each comes with the range of its entries that one commit has
    /// covered: after <c>After</c>, up to <c>Last</c>. Batches that exceeded the memory limit are absent.
    /// </summary>
    private readonly List<(EntryBatch Batch, LogIndex After, LogIndex Last)> _batches = [];

    /// <summary>
    /// When the entries that the backup folder lacks were committed, in log order, for restores to a point in time. <c>NotedAt</c> is when
    /// a mark was added, on the node's clock, and tells how long its entries have waited.
    /// </summary>
    private readonly List<(CommitMark Mark, TimeSpan NotedAt)> _marks = [];

    /// <summary>
    /// The failed commands that a later log entry, the decision, tells all members to skip, each with the index of that decision. They are
    /// kept until the backup folder has the decision.
    /// </summary>
    private readonly List<(LogIndex Decision, SkippedEntry Entry)> _skips = [];

    /// <summary>
    /// The member's log position and role, as the node's actor has published them last; null until the member has started.
    /// </summary>
    private BackupPosition? _position;

    /// <summary>
    /// The commit time of the newest entries that the backup folder has, as an upper bound only: its slack, which says how much earlier
    /// they may have been committed, is unknown. It dates those entries if they have to be saved again.
    /// </summary>
    private CommitMark _lastSavedMark = new(0, 0, CommitMark.Unknown);

    /// <summary>The log index up to which the backup folder needs no more entries, as the backup loop has last reported.</summary>
    private LogIndex _saved;

    /// <summary>
    /// The last committed index that has been offered to the tail, whether or not its batch was kept. It keeps entries from being added
    /// twice.
    /// </summary>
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
    /// The last index of the log that the member started with. If the backup folder shows that this member had more before, it runs on an
    /// old copy of its disk. Set before the first <see cref="Position"/>; null until then.
    /// </summary>
    public LogIndex? Recovered { get; set; }

    /// <summary>
    /// The commit index up to which the node's actor has recorded when entries were committed. The next <see cref="CommitMark"/> dates the
    /// entries after it.
    /// </summary>
    public LogIndex Marked { get; private set; }

    /// <summary>
    /// When this member learned of the commit of the oldest entry that the backup folder lacks, on the node's clock; null if it lacks none.
    /// It decides when the next write to the folder is due.
    /// </summary>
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
    /// The index after which the log must not be compacted, because the backup folder lacks those entries; null once they have waited
    /// longer than <see cref="MaxHold"/>.
    /// </summary>
    public LogIndex? HoldAt(TimeSpan now)
    {
        lock (_lock)
        {
            return _marks.Count > 0 && now - _marks[0].NotedAt > MaxHold ? null : _saved;
        }
    }

    /// <summary>
    /// True if the backup folder and this tail together have the entries after <paramref name="after"/> up to <paramref name="last"/>, so
    /// that the log may drop them without leaving a hole in the backup.
    /// </summary>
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
    /// Keeps references to newly committed batches until the backup folder has them, as far as the node's memory limit allows. It also
    /// notes the entries among them that tell members to skip a failed command.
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
    /// Returns the next batches to write to the backup folder: the consecutive ones after an index, up to about this size, and the last
    /// committed index in them. The first batch may begin earlier, and the last may end later.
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
    /// Returns the marks that say when the entries after <paramref name="after"/> up to <paramref name="last"/> were committed, which the
    /// backup stores with them. The last mark is shortened to end with that range.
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

    /// <summary>
    /// Returns the failed commands up to an index that a later log entry tells members to skip, while the backup folder lacks that later
    /// entry.
    /// </summary>
    public SkippedEntry[] SkipsUpTo(LogIndex last)
    {
        lock (_lock)
        {
            return [.. _skips.Select(static skip => skip.Entry).Where(entry => entry.Index <= last)];
        }
    }

    /// <summary>
    /// Records that the backup folder needs no entries up to this index any more, and frees their batches, commit times and records of
    /// skipped commands.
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
    /// Remembers the failed commands that the log entry at <paramref name="decision"/> tells members to skip, for <see cref="SkipsUpTo"/>.
    /// The caller holds the lock.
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
    /// Records when newly committed entries were committed: appends the mark, or extends the last one if it has the same time and
    /// precision. A mark for entries that another node has already backed up only replaces <see cref="_lastSavedMark"/>. The caller holds
    /// the lock.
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
    /// Merges the records of commit times that were added at most so many ticks apart, so that a backup folder that hangs costs precision
    /// of those times instead of memory. The caller holds the lock.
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
