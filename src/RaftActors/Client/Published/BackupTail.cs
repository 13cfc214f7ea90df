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
    /// <summary>Beyond this, entries are left to the log store.</summary>
    private const long MaxNodeBytes = 64 << 20;

    private const int BatchOverhead = 128;
    private const int MaxMarks = 16_384;

    /// <summary>A folder that fails for longer no longer keeps the log from being compacted.</summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();
    private readonly List<(EntryBatch Batch, LogIndex After, LogIndex Last)> _batches = [];
    private readonly List<(CommitMark Mark, TimeSpan NotedAt)> _marks = [];
    private readonly List<(LogIndex Decision, SkippedEntry Entry)> _skips = [];
    private BackupPosition? _position;
    private CommitMark _dropped = new(0, 0, CommitMark.Unknown);
    private LogIndex _saved;
    private LogIndex _added;

    /// <summary>Null until the member has started.</summary>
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

    /// <summary>The end of the log that the member has started with. Set before the first <see cref="Position"/>.</summary>
    public LogIndex? Recovered { get; set; }

    /// <summary>The index of the latest mark.</summary>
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

    /// <summary>The index after which the log should be kept; null if the folder has been failing for too long.</summary>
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
            return From(LogIndex.Max(after, _saved)).Select(static item => item.Last).LastOrDefault(_saved) >= last;
        }
    }

    public void Publish(in BackupPosition position, CommitMark? mark, TimeSpan now)
    {
        lock (_lock)
        {
            _position = position;
            if (mark is { } added)
            {
                Add(added, now);
                Marked = new LogIndex(added.Index);
            }
        }
    }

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

    /// <summary>The batches that follow an index, of about this size. The first and the last may have further entries.</summary>
    public (List<EntryBatch> Batches, LogIndex Last) Read(LogIndex after, long maxBytes)
    {
        List<EntryBatch> batches = [];
        lock (_lock)
        {
            foreach ((EntryBatch batch, _, LogIndex last) in From(after))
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

    /// <summary>The marks of a range of committed entries. The last one ends with the range.</summary>
    public List<CommitMark> MarksOf(long after, long last)
    {
        List<CommitMark> marks = [];
        lock (_lock)
        {
            foreach (CommitMark mark in _marks.Select(static noted => noted.Mark).Prepend(_dropped).Where(mark => mark.Index > after))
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

    /// <summary>The folder needs nothing up to this index any more.</summary>
    public void OnSaved(LogIndex index)
    {
        lock (_lock)
        {
            _saved = index;
            Interlocked.Add(ref nodeBytes.Value, -_batches.Where(item => item.Last <= index).Sum(static item => SizeOf(item.Batch)));
            _batches.RemoveAll(item => item.Last <= index);
            _skips.RemoveAll(skip => skip.Decision <= index);
            int saved = _marks.FindLastIndex(noted => noted.Mark.Index <= index.Value) + 1;
            _dropped = saved == 0 ? _dropped : _marks[saved - 1].Mark with { Slack = CommitMark.Unknown };
            _marks.RemoveRange(0, saved);
            if (_marks.Count == 0)
            {
                _marks.TrimExcess();
                _batches.TrimExcess();
            }
        }
    }

    private static long SizeOf(EntryBatch batch) => batch.Encoded.Length + BatchOverhead;

    private void AddSkips(LogIndex decision, LogRules rules) =>
        _skips.AddRange(rules.Skipped.Select(entry => (decision, new SkippedEntry(entry, rules.Failure))));

    private IEnumerable<(EntryBatch Batch, LogIndex After, LogIndex Last)> From(LogIndex after)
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

    private void Add(CommitMark mark, TimeSpan now)
    {
        if (mark.Index <= _saved.Value)
        {
            _dropped = mark with { Slack = CommitMark.Unknown };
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

    /// <summary>Joins marks that are at most so many ticks apart, so that a folder that hangs costs precision and no memory.</summary>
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
                _marks[++kept] = _marks[i];
            }
        }

        _marks.RemoveRange(kept + 1, _marks.Count - kept - 1);
    }
}
