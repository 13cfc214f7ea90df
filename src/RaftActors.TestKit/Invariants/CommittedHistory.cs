namespace RaftActors.TestKit.Invariants;

/// <summary>
/// Remembers for the whole run what any member took for committed. Two members, or one member before and after a crash, must
/// never disagree (State Machine Safety, Raft paper section 5.4.3).
/// </summary>
internal sealed class CommittedHistory : IClusterInvariant
{
    private readonly List<LogIndex> _indexes = [];
    private readonly List<(Term Term, Term CommittedIn)> _terms = [];
    private readonly Dictionary<NodeId, (int Run, LogIndex Seen)> _seen = [];

    // Over all histories, also those that were given up.
    private EntryId _highestEver;

    /// <summary>The highest index that any member took for committed.</summary>
    public LogIndex HighestIndex => _indexes.Count == 0 ? LogIndex.Zero : _indexes[^1];

    /// <summary>Every committed index, ascending. They are consecutive except for gaps.</summary>
    internal IReadOnlyList<LogIndex> Indexes => _indexes;

    /// <summary>The term of a committed entry.</summary>
    public Term TermAt(LogIndex index) => _terms[PlaceOf(index)].Term;

    /// <inheritdoc/>
    void IClusterInvariant.OnEffect(MemberImage member, Effect effect)
    {
        if (effect is Effect.Persist { Event: RecoveryForced { Batch: { HasGap: true, LastId: var first } } }
            && (first.Term <= _highestEver.Term || first.Index <= _highestEver.Index))
        {
            throw new InvariantBrokenException($"an epoch begins with entry {first}, but the stream has committed {_highestEver}");
        }
    }

    /// <inheritdoc/>
    public void OnRecovery(MemberImage survivor)
    {
        RaftCore core = survivor.Core!;
        RecoveryInfo recovery = core.Membership.Recovery!;
        int kept = 0;
        while (kept < _terms.Count && (_indexes[kept] <= core.LogBase.Index
            || (core.TermAt(_indexes[kept]) == _terms[kept].Term && _terms[kept].Term < recovery.Since)))
        {
            kept++;
        }

        _terms.RemoveRange(kept, _terms.Count - kept);
        _indexes.RemoveRange(kept, _indexes.Count - kept);
    }

    /// <inheritdoc/>
    public void OnFollowed(MemberImage member) => _seen.Remove(member.Id);

    /// <summary>The term of the member that first took an entry for committed: its leader's.</summary>
    public Term CommittedIn(LogIndex index) => _terms[PlaceOf(index)].CommittedIn;

    /// <summary>How many committed entries precede this one.</summary>
    internal int PlaceOf(LogIndex index) => _indexes.BinarySearch(index) is >= 0 and int place
        ? place
        : throw new InvariantBrokenException($"state machine safety: no entry was committed at index {index}");

    /// <inheritdoc/>
    public void OnStepped(MemberImage member)
    {
        RaftCore core = member.Core!;
        (int run, LogIndex seen) = _seen.GetValueOrDefault(member.Id);
        if (run != member.Run)
        {
            seen = LogIndex.Zero;
        }

        if (core.CommitIndex < seen)
        {
            throw new InvariantBrokenException($"member {member.Id} took back its commit index from {seen} to {core.CommitIndex}");
        }

        // What a snapshot stands for cannot be looked at any more, but its last entry can.
        seen = LogIndex.Max(seen, core.LogBase.Index.Previous);
        while (seen < core.CommitIndex)
        {
            seen = core.EntryFrom(seen.Next);
            Term term = core.TermAt(seen)!.Value;
            if (seen > HighestIndex)
            {
                _indexes.Add(seen);
                _terms.Add((term, core.Term));
                _highestEver = seen > _highestEver.Index ? new EntryId(term, seen) : _highestEver;
            }
            else if (TermAt(seen) != term)
            {
                throw new InvariantBrokenException($"state machine safety: index {seen} was committed in term {TermAt(seen)}; member {member.Id} commits term {term} there");
            }
        }

        _seen[member.Id] = (member.Run, seen);
    }
}
