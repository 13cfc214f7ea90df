using System.Runtime.InteropServices;

namespace RaftActors.Features.Skips;

/// <summary>
/// The decisions about failed commands in this member's log. The <see cref="FailureJudge"/> takes them in the order of their
/// entries. A log may hold very many, and each run of a replay looks its own up.
/// </summary>
internal sealed class FailureDecisions
{
    private readonly List<Decision> _all = [];
    private RaftCore? _raft;

    /// <summary>Zero if there is none.</summary>
    public LogIndex Latest => _all is [.., var last] && IsInLog(last) ? last.Id.Index : LogIndex.Zero;

    public void Attach(RaftCore raft) => _raft = raft;

    /// <summary>An append replaces whatever the log held from its first index on.</summary>
    public void OnAppended(EntryBatch batch)
    {
        while (_all is [.., var last] && last.Id.Index >= batch.FirstIndex)
        {
            _all.RemoveAt(_all.Count - 1);
        }

        if (_all is [var first, ..] && first.Id.Index <= _raft?.LogBase.Index)
        {
            _all.RemoveAll(decision => !IsInLog(decision));
        }
    }

    public void Add(EntryId id, SkippedEntry entry) => _all.Add(new(id, entry));

    /// <summary>The first decision about an entry in this range.</summary>
    public Decision? Find(LogIndex from, LogIndex to) =>
        FirstFrom(from, static d => d.Entry.Index) is { } found && found.Entry.Index <= to ? found : null;

    /// <summary>How far a log that ends here may be applied: up to before the first failed command whose decision it lacks.</summary>
    public LogIndex? LimitOf(LogIndex end) =>
        FirstFrom(end.Next, static d => d.Id.Index) is { Entry.Index: var entry } && entry <= end ? entry.Previous : null;

    /// <summary>The highest index up to this one at which a copy of the log may end.</summary>
    public LogIndex CutAtOrBefore(LogIndex end)
    {
        while (LimitOf(end) is { } limit)
        {
            end = limit;
        }

        return end;
    }

    private bool IsInLog(Decision decision) =>
        decision.Id.Index > _raft!.LogBase.Index && _raft.TermAt(decision.Id.Index) == decision.Id.Term;

    private Decision? FirstFrom(LogIndex index, Func<Decision, LogIndex> keyOf)
    {
        int found = CollectionsMarshal.AsSpan(_all).BinarySearch(new Key(index, keyOf));
        int position = found < 0 ? ~found : found;
        return position < _all.Count && IsInLog(_all[position]) ? _all[position] : null;
    }

    public readonly record struct Decision(EntryId Id, SkippedEntry Entry);

    private readonly record struct Key(LogIndex Index, Func<Decision, LogIndex> Of) : IComparable<Decision>
    {
        public int CompareTo(Decision other) => Index.CompareTo(Of(other));
    }
}
