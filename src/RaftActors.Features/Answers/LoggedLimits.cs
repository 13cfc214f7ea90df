namespace RaftActors.Features.Answers;

/// <summary>The <see cref="AnswerLimit"/> entries in this member's log: the last committed one of each term, and all after it.</summary>
internal sealed class LoggedLimits
{
    private readonly List<Logged> _all = [];
    private RaftCore? _raft;

    public Logged? Last => InLog() is [.., var last] ? last : null;

    /// <summary>The highest index that a committed limit allows to be answered.</summary>
    public LogIndex Confirmed =>
        InLog().Where(logged => logged.Id.Index <= _raft!.CommitIndex).Select(logged => logged.Limit.Applied).DefaultIfEmpty().Max();

    public void Attach(RaftCore raft) => _raft = raft;

    /// <summary>An append replaces whatever the log held from its first index on.</summary>
    public void OnAppended(EntryBatch batch)
    {
        while (_all is [.., var last] && last.Id.Index >= batch.FirstIndex)
        {
            _all.RemoveAt(_all.Count - 1);
        }

        if (AnswerLimit.Of(batch) is not { } limit)
        {
            return;
        }

        // What the leader had applied is committed, which is known even while the log is being recovered.
        if (_all.FindLast(logged => logged.Id.Index <= limit.Applied) is { Id: var committed })
        {
            _all.RemoveAll(logged => logged.Id.Term == committed.Term && logged.Id.Index < committed.Index);
        }

        _all.Add(new Logged(batch.LastId, limit));
    }

    /// <summary>A leader has logged that it applied this entry, so it may have been answered.</summary>
    public bool Covers(LogIndex entry) => InLog().Exists(logged => logged.Limit.Applied >= entry);

    /// <summary>The leader of that term has answered nothing but what the limits cover. Only a later leader's log shows that.</summary>
    public bool Binds(Term term)
    {
#if RAFT_MUTANTS
        if (Protocol.Mutants.Active == Mutant.LiftedLimitStillBinds)
        {
            return InLog().Exists(logged => logged.Id.Term == term);
        }

        if (Protocol.Mutants.Active == Mutant.LimitBindsOtherTerms)
        {
            return Last is { Limit.IsBinding: true };
        }

#endif
        return InLog().FindLast(logged => logged.Id.Term == term) is { Limit.IsBinding: true };
    }

    /// <summary>A limit before the start of the log proves nothing: a snapshot may have replaced the one that lifted it.</summary>
    private List<Logged> InLog()
    {
        _all.RemoveAll(logged => logged.Id.Index <= _raft!.LogBase.Index || _raft.TermAt(logged.Id.Index) != logged.Id.Term);
        return _all;
    }

    public sealed record Logged(EntryId Id, AnswerLimit Limit);
}
