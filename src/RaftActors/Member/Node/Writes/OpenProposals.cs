using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Holds a node's unanswered proposals, each in one collection: arrived, waiting for a leader, with another leader, being proposed, in
/// the log, or committed. The collections keep the order and find the callers of an entry. Belongs to one actor.
/// </summary>
/// <remarks>
/// Proposals in the log are held by the batch and let go with it, as soon as the state machine has answered all of them: thousands of
/// answered requests that live on would be copied by each collection of the young generation.
/// </remarks>
internal sealed class OpenProposals : IWaitingCallers
{
    private readonly Queue<PendingProposal> _arrived = new();
    private readonly Queue<PendingProposal> _leaderless = new();
    private readonly Dictionary<ulong, ForwardedToLeader> _forwarded = [];
    private readonly Queue<ProposalBatch> _inLog = new();
    private readonly Queue<PendingProposal[]> _committed = new();

    // Tracked entries of a term in which this member led. Unlike forwarded ones, they have no token as their key.
    private readonly Dictionary<EntryId, ForwardedToLeader> _formerlyOwn = [];
    private PendingProposal[]? _proposing;
    private LogIndex _missedUpTo;
    private bool _hasStalled;

    /// <summary>No proposal is held. Answered proposals count until a sweep has dropped them.</summary>
    public bool IsEmpty =>
        _arrived.Count == 0 && _leaderless.Count == 0 && _forwarded.Count == 0 && Batches == 0 && _proposing is null;

    public int Arrived => _arrived.Count;

    public long ArrivedBytes { get; private set; }

    public int Leaderless => _leaderless.Count;

    /// <summary>Those that another leader has, by the token that its answer will carry.</summary>
    public Dictionary<ulong, ForwardedToLeader> Forwarded => _forwarded;

    /// <summary>The last committed entry that was searched for tracked proposals.</summary>
    public EntryId Searched { get; private set; }

    /// <summary>The highest <see cref="PendingProposal.Order"/> of the forwarded tracked proposals that are known to be committed.</summary>
    public long CommittedOrder { get; set; }

    /// <summary>How many entries of the log have somebody who waits for their commitment.</summary>
    public int InLog => _inLog.Sum(static b => b.Waiters.Length);

    /// <summary>How many batches have a proposal that is not known to be answered.</summary>
    public int Batches => _inLog.Count + _committed.Count;

    public void Add(PendingProposal proposal)
    {
        _arrived.Enqueue(proposal);
        ArrivedBytes += proposal.Data.Length;
    }

    /// <summary>The oldest that has arrived and nobody has answered; null when there is none.</summary>
    public PendingProposal? PeekArrived()
    {
        while (_arrived.TryPeek(out PendingProposal? next))
        {
            if (!next.IsAnswered)
            {
                return next;
            }

            TakeArrived();
        }

        return null;
    }

    /// <summary>Removes the oldest arrived proposal. The caller must put it into another collection, or answer it.</summary>
    public PendingProposal TakeArrived()
    {
        PendingProposal proposal = _arrived.Dequeue();
        ArrivedBytes = _arrived.Count == 0 ? 0 : ArrivedBytes - proposal.Data.Length;
        return proposal;
    }

    /// <summary>Queues a proposal until a leader is known.</summary>
    public void AwaitLeader(PendingProposal proposal, TimeSpan now)
    {
        proposal.State.Stall(now);
        _leaderless.Enqueue(proposal);
    }

    /// <summary>Those that wait for a leader go back among those that have arrived, in the order in which they first did.</summary>
    public void RetryLeaderless()
    {
        if (_leaderless.Count == 0)
        {
            return;
        }

        PendingProposal[] all = [.. _leaderless.Concat(_arrived).Where(static p => !p.IsAnswered).OrderBy(static p => p.Order)];
        _leaderless.Clear();
        _arrived.Clear();
        ArrivedBytes = 0;
        Array.ForEach(all, Add);
    }

    /// <summary>The core gets these now, and answers at once with <see cref="Accept"/> or <see cref="Refuse"/>.</summary>
    public void Propose(PendingProposal[] batch)
    {
        Invariant.That(_proposing is null, "The core has neither accepted nor refused the previous proposals.");
        _proposing = batch;
    }

    /// <summary>The core has appended the proposed batch, from this entry on.</summary>
    public void Accept(EntryId first, TimeSpan now)
    {
        if (_proposing is not { } batch)
        {
            return;
        }

        _proposing = null;
        foreach (PendingProposal proposal in batch)
        {
            if (!proposal.State.IsTracked)
            {
                proposal.ReleaseData();
            }

            _hasStalled |= proposal.State.StalledSince is not null;
        }

        _inLog.Enqueue(new ProposalBatch(first, batch, now));
    }

    /// <summary>Removes the batch that the core has refused. The caller must queue or answer each of its proposals.</summary>
    public PendingProposal[] Refuse()
    {
        PendingProposal[] batch = _proposing ?? [];
        _proposing = null;
        return batch;
    }

    /// <summary>Restores the clients' deadlines of stalled proposals that are in the log. Called when entries are committed.</summary>
    public void RestoreDeadline()
    {
        if (!_hasStalled)
        {
            return;
        }

        _hasStalled = false;
        foreach (PendingProposal proposal in _inLog.SelectMany(static b => b.Waiters))
        {
            proposal.RestoreDeadline();
        }
    }

    public PendingProposal[]? Commit(EntryBatch batch, LogIndex to)
    {
        if (!_inLog.TryPeek(out ProposalBatch? waiting) || waiting.First != new EntryId(batch.Term, batch.FirstIndex))
        {
            return null;
        }

        if (to == batch.LastIndex)
        {
            _inLog.Dequeue();
            _committed.Enqueue(waiting.Waiters);
        }

        return waiting.Waiters;
    }

    /// <summary>
    /// Drops an applied batch, and the older ones, as far as they are answered. Its proposals are reused only if the state machine has
    /// answered all of them, because otherwise another thread may still iterate over the batch.
    /// </summary>
    public void Applied(PendingProposal[] batch)
    {
        // Proposals are answered in the order of the log, so a search from the end usually stops at once.
        while (_committed.TryPeek(out PendingProposal[]? oldest) && Array.FindLast(oldest, static p => !p.IsAnswered) is null)
        {
            if (ReferenceEquals(_committed.Dequeue(), batch))
            {
                if (Array.TrueForAll(batch, static p => p.WentStraight))
                {
                    Array.ForEach(batch, static p => p.LetGo());
                }

                return;
            }
        }
    }

    public IProposalResult?[]? Search(EntryBatch batch, LogIndex from, LogIndex to)
    {
        // The indexes that a new epoch skips belong to its first batch, and have no entries.
        LogIndex before = (from == batch.FirstEntryIndex ? batch.FirstIndex : from).Previous;
        _missedUpTo = before > Searched.Index ? before : _missedUpTo;
        if (batch.Term > Searched.Term)
        {
            ForgetOwnBefore(batch.Term);
        }

        Searched = new EntryId(batch.Term, to);
        if (_forwarded.Count == 0)
        {
            return null;
        }

        IProposalResult?[]? found = null;
        foreach (LogEntry entry in batch)
        {
            if (entry.Id.Index >= from && entry.Id.Index <= to && Find(entry) is { } sent)
            {
                sent.Proposal.State.OnFound();
                sent.Entry = entry.Id;
                CommittedOrder = Math.Max(CommittedOrder, sent.Proposal.Order);
                (found ??= new IProposalResult?[batch.Count])[entry.Id.Index - batch.FirstIndex] = sent;
            }
        }

        return found;
    }

    /// <summary>False if some entries in this range were not searched, because a snapshot came in their place.</summary>
    public bool HasSearched(LogIndex after, LogIndex upTo) => _missedUpTo <= after && Searched.Index >= upTo;

    /// <summary>Sessions need not wait for this member's state machine: a retry gets the same result from any leader.</summary>
    public void ReleaseCommittedOfSessions(string reason) => Array.ForEach(
        [.. _committed.SelectMany(static batch => batch).Where(static p => p.ConcernsSession)], p => p.Answer(new OutcomeUnknown(reason)));

    /// <summary>This member no longer leads. Tracked proposals in its log are from now on like those that another leader has.</summary>
    /// <param name="self">This member.</param>
    /// <param name="reason">What the others are told.</param>
    /// <param name="nextToken">Gives a key for <see cref="Forwarded"/>.</param>
    public void AbandonInLog(NodeId self, string reason, Func<ulong> nextToken)
    {
        OutcomeUnknown unknown = new(reason);
        while (_inLog.TryDequeue(out ProposalBatch? batch))
        {
            Array.ForEach(batch.Waiters, proposal => Doubt(proposal, unknown));

            // The state machine has the committed part of a batch, and answers it.
            int committed = (int)Math.Clamp(Searched.Index.Value - batch.First.Index.Value + 1, 0, batch.Waiters.Length);
            if (committed > 0)
            {
                _committed.Enqueue(batch.Waiters[..committed]);
            }

            for (int i = committed; i < batch.Waiters.Length; i++)
            {
                if (!batch.Waiters[i].IsAnswered)
                {
                    EntryId id = new(batch.First.Term, batch.First.Index + i);
                    ForwardedToLeader own = new(batch.Waiters[i], self, batch.Since) { Term = id.Term, After = id.Index.Previous };
                    _forwarded.Add(nextToken(), _formerlyOwn[id] = own);
                }
            }
        }
    }

    /// <summary>
    /// Answers those that went into the log before this time and are not committed. Their entries stay in the log. Tracked ones go on
    /// waiting, also those of peers.
    /// </summary>
    public void AnswerInLogSince(TimeSpan time, string reason)
    {
        OutcomeUnknown? unknown = null;
        foreach (PendingProposal proposal in _inLog.TakeWhile(b => b.Since <= time).SelectMany(static b => b.Waiters))
        {
            if (proposal is not PeerProposal { Chain: not null })
            {
                Doubt(proposal, unknown ??= new OutcomeUnknown(reason));
            }
        }
    }

    /// <summary>
    /// Shows each unanswered proposal to <paramref name="look"/>, then drops the answered ones. Forwarded proposals are not shown, because
    /// their deadlines depend on their leader.
    /// </summary>
    public void Sweep(Action<PendingProposal> look)
    {
        SweepArrived(look);
        Keep(_leaderless, look, IsOpen);
        foreach ((ulong token, ForwardedToLeader forwarded) in _forwarded)
        {
            if (forwarded.Proposal.IsAnswered)
            {
                _forwarded.Remove(token);
            }
        }

        Keep(_inLog, look, static (batch, look) => IsOpen(batch.Waiters, look));
        Keep(_committed, look, IsOpen);
    }

    /// <summary>Does that for the arrived proposals alone, in their order. <paramref name="look"/> may replace their data.</summary>
    public void SweepArrived(Action<PendingProposal> look)
    {
        for (int left = _arrived.Count; left > 0; left--)
        {
            PendingProposal proposal = TakeArrived();
            if (IsOpen(proposal, look))
            {
                Add(proposal);
            }
        }
    }

    /// <summary>Drops all proposals, and shows each of them to <paramref name="look"/>.</summary>
    public void Clear(Action<PendingProposal> look)
    {
        PendingProposal[] all =
        [
            .. _arrived, .. _leaderless, .. _forwarded.Values.Select(static f => f.Proposal), .. _proposing ?? [],
            .. _inLog.SelectMany(static b => b.Waiters), .. _committed.SelectMany(static b => b),
        ];
        _arrived.Clear();
        _leaderless.Clear();
        _forwarded.Clear();
        _formerlyOwn.Clear();
        _proposing = null;
        _inLog.Clear();
        _committed.Clear();
        ArrivedBytes = 0;
        Array.ForEach(all, look);
    }

    private void ForgetOwnBefore(Term term)
    {
        foreach (EntryId lost in _formerlyOwn.Keys.Where(id => id.Term < term))
        {
            _formerlyOwn.Remove(lost);
        }
    }

    private ForwardedToLeader? Find(in LogEntry entry)
    {
        if (_formerlyOwn.Count > 0 && _formerlyOwn.Remove(entry.Id, out ForwardedToLeader? own))
        {
            return own;
        }

        ForwardedToLeader? sent = entry.Key == 0 ? null : _forwarded.GetValueOrDefault(entry.Key);
        return sent?.Term == entry.Id.Term && sent.Proposal.State.IsTracked ? sent : null;
    }

    private static void Doubt(PendingProposal proposal, OutcomeUnknown unknown)
    {
        if (!proposal.State.TryDoubt(unknown))
        {
            proposal.Answer(unknown);
        }
    }

    private static void Keep<T>(Queue<T> queue, Action<PendingProposal> look, Func<T, Action<PendingProposal>, bool> isOpen)
    {
        for (int i = queue.Count; i > 0; i--)
        {
            T next = queue.Dequeue();
            if (isOpen(next, look))
            {
                queue.Enqueue(next);
            }
        }
    }

    private static bool IsOpen(PendingProposal proposal, Action<PendingProposal> look)
    {
        if (!proposal.IsAnswered)
        {
            look(proposal);
        }

        return !proposal.IsAnswered;
    }

    private static bool IsOpen(PendingProposal[] batch, Action<PendingProposal> look)
    {
        bool isOpen = false;
        foreach (PendingProposal proposal in batch)
        {
            isOpen |= IsOpen(proposal, look);
        }

        return isOpen;
    }

    /// <summary>A batch in this leader's log that is not committed yet, with one proposal for each entry.</summary>
    private sealed record ProposalBatch(EntryId First, PendingProposal[] Waiters, TimeSpan Since);
}
