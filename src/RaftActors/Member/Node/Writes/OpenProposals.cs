using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Holds a node's unanswered proposals, each in the collection for its stage: arrived, waiting for a leader, forwarded, being proposed, in
/// the log, or committed. The collections keep the proposals' order, and find the callers of a committed entry. Only the node's actor uses
/// it.
/// </summary>
/// <remarks>
/// Proposals in the log are held by batch, and released as soon as the state machine has answered the whole batch. Otherwise each garbage
/// collection of the young generation would copy thousands of answered requests.
/// </remarks>
internal sealed class OpenProposals : IWaitingCallers
{
    /// <summary>
    /// The proposals that are gathered for the next batch, oldest first. The next flush appends them, forwards them, or queues them until
    /// there is a leader.
    /// </summary>
    private readonly Queue<PendingProposal> _arrived = new();

    /// <summary>The proposals that wait until a leader is known and takes them. They are in no log.</summary>
    private readonly Queue<PendingProposal> _leaderless = new();

    /// <summary>
    /// The proposals that were sent to a leader and have no final answer yet, by token, the id that the answer will carry.
    /// </summary>
    private readonly Dictionary<ulong, ForwardedToLeader> _forwarded = [];

    /// <summary>The batches that this leader has appended and that are not completely committed yet, in log order.</summary>
    private readonly Queue<ProposalBatch> _inLog = new();

    /// <summary>
    /// The batches of this member's own proposals that are committed, and wait for the state machine's answers, in log order.
    /// </summary>
    private readonly Queue<PendingProposal[]> _committed = new();

    /// <summary>
    /// The proposals that this member appended in a term that it no longer leads, by the term and index of their entry, so that it
    /// recognizes them if they are committed after all. They are in <see cref="_forwarded"/> too, but unlike a forwarded proposal's entry,
    /// theirs carries no token to look up.
    /// </summary>
    private readonly Dictionary<EntryId, ForwardedToLeader> _formerlyOwn = [];

    /// <summary>
    /// The batch that the core is being given, between <see cref="Propose"/> and the core's answer in the same step; otherwise null.
    /// </summary>
    private PendingProposal[]? _proposing;

    /// <summary>
    /// The highest log index that was never searched for the entries of forwarded proposals, because a snapshot took the place of its
    /// entry. A proposal that may lie at or below it cannot be proved lost, and so is not retried.
    /// </summary>
    private LogIndex _unsearchedUpTo;

    /// <summary>
    /// True if a proposal that had to wait for a leader has entered the log since the last commit. Its deadline may have been shortened, so
    /// the next commit restores it.
    /// </summary>
    private bool _hasStalled;

    /// <summary>True if no proposal is held at any stage. Answered proposals count until the periodic sweep has dropped them.</summary>
    public bool IsEmpty =>
        _arrived.Count == 0 && _leaderless.Count == 0 && _forwarded.Count == 0 && Batches == 0 && _proposing is null;

    /// <summary>How many proposals have gathered for the next batch, and wait to be appended or forwarded.</summary>
    public int Arrived => _arrived.Count;

    /// <summary>
    /// The size in bytes of the commands that have gathered for the next batch, by which the node sees that the batch is full.
    /// </summary>
    public long ArrivedBytes { get; private set; }

    /// <summary>How many proposals wait for a leader.</summary>
    public int Leaderless => _leaderless.Count;

    /// <summary>
    /// The proposals that were sent to a leader and have no final answer yet, by the token (id) that the answer will carry. A former
    /// leader's own uncommitted proposals are among them if they are tracked, that is, if it finds out their outcome from its log.
    /// </summary>
    public Dictionary<ulong, ForwardedToLeader> Forwarded => _forwarded;

    /// <summary>
    /// The last committed entry that <see cref="Search"/> has checked for tracked proposals, which are those that this member can recognize
    /// in its log.
    /// </summary>
    public EntryId Searched { get; private set; }

    /// <summary>
    /// The highest arrival number (<see cref="PendingProposal.Order"/>) among the forwarded proposals that must keep their order and are
    /// known to be committed. A lost proposal that arrived earlier must not be retried, because it would be applied out of order.
    /// </summary>
    public long CommittedOrder { get; set; }

    /// <summary>
    /// How many proposals this leader has appended in batches that are not completely committed yet. For the member's status.
    /// </summary>
    public int InLog => _inLog.Sum(static b => b.Waiters.Length);

    /// <summary>How many batches are held, in the log or committed, because one of their proposals may still be unanswered.</summary>
    public int Batches => _inLog.Count + _committed.Count;

    /// <summary>Queues a proposal for the next batch, in which it will be appended, forwarded, or made to wait for a leader.</summary>
    public void Add(PendingProposal proposal)
    {
        _arrived.Enqueue(proposal);
        ArrivedBytes += proposal.Data.Length;
    }

    /// <summary>
    /// Returns the oldest unanswered proposal that waits for the flush, without removing it; null if there is none. Answered proposals in
    /// front of it are dropped.
    /// </summary>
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

    /// <summary>Queues a proposal until a leader is known, and notes when it first had to wait.</summary>
    public void AwaitLeader(PendingProposal proposal, TimeSpan now)
    {
        proposal.State.Stall(now);
        _leaderless.Enqueue(proposal);
    }

    /// <summary>
    /// Moves the proposals that wait for a leader back into the queue for the next flush, which is sorted by original order of arrival.
    /// Answered proposals are dropped.
    /// </summary>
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

    /// <summary>
    /// Holds the batch that the core is about to get. The core answers within the same step, which leads to <see cref="Accept"/> or
    /// <see cref="Refuse"/>.
    /// </summary>
    public void Propose(PendingProposal[] batch)
    {
        Invariant.That(_proposing is null, "The core has neither accepted nor refused the previous proposals.");
        _proposing = batch;
    }

    /// <summary>
    /// Records that the core has appended the proposed batch, starting at the entry <paramref name="first"/>. The log has its own copy of
    /// the commands now, so the proposals release theirs. Only tracked ones, which are retried if a change of leader loses them, keep it.
    /// </summary>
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

    /// <summary>
    /// Gives the proposals in the log their clients' deadlines back, which were shortened while they waited for a leader. Called when
    /// entries are committed, since that shows that the leader works.
    /// </summary>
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

    /// <summary>
    /// Notes that a batch is committed up to the index <paramref name="to"/>, and finds the proposals from which this leader made it. Once
    /// the whole batch is committed, they move on to wait for the state machine.
    /// </summary>
    /// <returns>One proposal for each entry, from the batch's first index on; null if nobody here waits for the batch.</returns>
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
    /// Drops the committed batches up to this applied one, stopping at the first that has an unanswered proposal. The applied batch's
    /// proposals return to their pool only if the state machine has answered all of them, because otherwise another thread may still
    /// iterate over the batch.
    /// </summary>
    public void Applied(PendingProposal[] batch)
    {
        // Proposals are answered in the order of the log, so a search from the end usually stops at once.
        while (_committed.TryPeek(out PendingProposal[]? oldest) && Array.FindLast(oldest, static p => !p.IsAnswered) is null)
        {
            _committed.Dequeue();
            if (ReferenceEquals(oldest, batch))
            {
                if (Array.TrueForAll(batch, static p => p.IsReusable))
                {
                    Array.ForEach(batch, static p => p.OnReleasedByNode());
                }

                return;
            }
        }
    }

    /// <summary>
    /// Searches a newly committed range of a batch for the entries of tracked proposals that no leader has answered. Those are the
    /// proposals that this member can recognize in its log. One that is found can get its result from this member's state machine, even if
    /// its leader has failed.
    /// </summary>
    /// <returns>The proposals that were found, by position in the batch; null if none was.</returns>
    public IProposalResult?[]? Search(EntryBatch batch, LogIndex from, LogIndex to)
    {
        AdvanceSearched(batch, from, to);
        if (_forwarded.Count == 0)
        {
            return null;
        }

        IProposalResult?[]? found = null;
        foreach (LogEntry entry in batch)
        {
            bool isInRange = entry.Id.Index >= from && entry.Id.Index <= to;
            if (isInRange && FindTracked(entry) is { } sent)
            {
                sent.Proposal.State.OnFound();
                sent.Entry = entry.Id;
                CommittedOrder = Math.Max(CommittedOrder, sent.Proposal.Order);
                found ??= new IProposalResult?[batch.Count];
                found[entry.Id.Index - batch.FirstIndex] = sent;
            }
        }

        return found;
    }

    /// <summary>
    /// True if every entry after <paramref name="after"/> and up to <paramref name="upTo"/> has been searched for this member's forwarded
    /// proposals, so that one which was not found is certainly not there. False if the search has not come that far, or a snapshot may have
    /// replaced some of the entries.
    /// </summary>
    public bool HasSearched(LogIndex after, LogIndex upTo) => _unsearchedUpTo <= after && Searched.Index >= upTo;

    /// <summary>
    /// Answers <c>OutcomeUnknown</c> to the committed proposals of client sessions, for when this member's state machine is blocked. They
    /// need not wait for it, because a session's retry gets the same result from any leader.
    /// </summary>
    public void ReleaseCommittedOfSessions(string reason)
    {
        PendingProposal[] ofSessions = [.. _committed.SelectMany(static batch => batch).Where(static p => p.ConcernsSession)];
        Array.ForEach(ofSessions, proposal => proposal.Answer(new OutcomeUnknown(reason)));
    }

    /// <summary>
    /// Gives up the uncommitted batches when this member loses its leadership. Tracked proposals, which it can recognize in its log later,
    /// move to <see cref="Forwarded"/>, where the log decides their outcome as if another leader had them. The others are told that their
    /// outcome is unknown.
    /// </summary>
    /// <param name="self">This member, which is recorded as the leader that had them.</param>
    /// <param name="reason">The explanation for the callers whose outcome is unknown.</param>
    /// <param name="nextToken">Returns a new key for <see cref="Forwarded"/>.</param>
    public void AbandonInLog(NodeId self, string reason, Func<ulong> nextToken)
    {
        OutcomeUnknown unknown = new(reason);
        while (_inLog.TryDequeue(out ProposalBatch? batch))
        {
            Array.ForEach(batch.Waiters, proposal => MarkInDoubt(proposal, unknown));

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
                    _formerlyOwn[id] = own;
                    _forwarded.Add(nextToken(), own);
                }
            }
        }
    }

    /// <summary>
    /// Answers <c>OutcomeUnknown</c> to the proposals that were appended by <paramref name="time"/> and are still not committed. Their
    /// entries stay in the log. Tracked proposals, including those that peers have forwarded, keep waiting, because their member can
    /// recognize them in its log, and so find out their outcome.
    /// </summary>
    public void AnswerInLogSince(TimeSpan time, string reason)
    {
        OutcomeUnknown? unknown = null;
        foreach (PendingProposal proposal in _inLog.TakeWhile(b => b.Since <= time).SelectMany(static b => b.Waiters))
        {
            if (proposal is not PeerProposal { Chain: not null })
            {
                unknown ??= new OutcomeUnknown(reason);
                MarkInDoubt(proposal, unknown);
            }
        }
    }

    /// <summary>
    /// Calls <paramref name="visit"/> for each unanswered proposal, which may time it out, and then drops the answered ones. Forwarded
    /// proposals are dropped if answered, but not visited, because their deadlines depend on their leader.
    /// </summary>
    public void Sweep(Action<PendingProposal> visit)
    {
        SweepArrived(visit);
        SweepQueue(_leaderless, visit, VisitAndCheckOpen);
        foreach ((ulong token, ForwardedToLeader forwarded) in _forwarded)
        {
            if (forwarded.Proposal.IsAnswered)
            {
                _forwarded.Remove(token);
            }
        }

        SweepQueue(_inLog, visit, static (batch, visit) => VisitAndCheckOpen(batch.Waiters, visit));
        SweepQueue(_committed, visit, VisitAndCheckOpen);
    }

    /// <summary>
    /// Calls <paramref name="visit"/> for each unanswered proposal that waits for the flush, in order, and drops the answered ones. The
    /// visit may answer a proposal or replace its data; <see cref="ArrivedBytes"/> follows.
    /// </summary>
    public void SweepArrived(Action<PendingProposal> visit)
    {
        for (int left = _arrived.Count; left > 0; left--)
        {
            PendingProposal proposal = TakeArrived();
            if (VisitAndCheckOpen(proposal, visit))
            {
                Add(proposal);
            }
        }
    }

    /// <summary>
    /// Drops all proposals at every stage, and then calls <paramref name="visit"/> for each, which has to answer it. Used when the node
    /// ends.
    /// </summary>
    public void Clear(Action<PendingProposal> visit)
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
        Array.ForEach(all, visit);
    }

    /// <summary>
    /// Moves <see cref="Searched"/>, the position up to which the log was searched for forwarded proposals, to the end of a committed
    /// range. If the range does not follow the previous one, a snapshot has replaced the entries between them, and they are recorded as
    /// never searched. A new term also ends the search for this member's own entries of earlier terms.
    /// </summary>
    private void AdvanceSearched(EntryBatch batch, LogIndex from, LogIndex to)
    {
        // The indexes that a new epoch skips belong to its first batch, and have no entries. So they are no gap in the search.
        LogIndex first = from == batch.FirstEntryIndex ? batch.FirstIndex : from;
        if (first.Previous > Searched.Index)
        {
            _unsearchedUpTo = first.Previous;
        }

        if (batch.Term > Searched.Term)
        {
            ForgetOwnBefore(batch.Term);
        }

        Searched = new EntryId(batch.Term, to);
    }

    /// <summary>
    /// Stops looking for this member's own entries of earlier terms. An entry of <paramref name="term"/> is committed, so they can no
    /// longer follow in the log.
    /// </summary>
    private void ForgetOwnBefore(Term term)
    {
        foreach (EntryId lost in _formerlyOwn.Keys.Where(id => id.Term < term))
        {
            _formerlyOwn.Remove(lost);
        }
    }

    /// <summary>
    /// Returns the open proposal of this member that a committed entry belongs to; null if there is none. A former leader recognizes its
    /// own by the entry's term and index, and removes it from that lookup table. A forwarded one is recognized only if it is tracked: it
    /// then has its token (id) as the entry's key, and was sent in the entry's term.
    /// </summary>
    private ForwardedToLeader? FindTracked(in LogEntry entry)
    {
        if (_formerlyOwn.Count > 0 && _formerlyOwn.Remove(entry.Id, out ForwardedToLeader? own))
        {
            return own;
        }

        ForwardedToLeader? sent = entry.Key == 0 ? null : _forwarded.GetValueOrDefault(entry.Key);
        return sent?.Term == entry.Id.Term && sent.Proposal.State.IsTracked ? sent : null;
    }

    /// <summary>
    /// Handles a proposal whose entry this leader may never commit. A tracked one, which this member can recognize in its log, stays open
    /// until the log shows its outcome. Any other is answered with <paramref name="unknown"/> at once.
    /// </summary>
    private static void MarkInDoubt(PendingProposal proposal, OutcomeUnknown unknown)
    {
        bool isTracked = proposal.State.TryDoubt(unknown);
        if (!isTracked)
        {
            proposal.Answer(unknown);
        }
    }

    /// <summary>
    /// Passes each item of a queue to <paramref name="isOpen"/> together with <paramref name="visit"/>, and keeps only those that are still
    /// open, in their order. The visitor is a parameter so that callers need no closure.
    /// </summary>
    private static void SweepQueue<T>(Queue<T> queue, Action<PendingProposal> visit, Func<T, Action<PendingProposal>, bool> isOpen)
    {
        for (int i = queue.Count; i > 0; i--)
        {
            T next = queue.Dequeue();
            if (isOpen(next, visit))
            {
                queue.Enqueue(next);
            }
        }
    }

    /// <summary>Visits a proposal unless it is answered. Returns true if it is still unanswered afterwards.</summary>
    private static bool VisitAndCheckOpen(PendingProposal proposal, Action<PendingProposal> visit)
    {
        if (!proposal.IsAnswered)
        {
            visit(proposal);
        }

        return !proposal.IsAnswered;
    }

    /// <summary>Visits every unanswered proposal of a batch. Returns true if any is still unanswered afterwards.</summary>
    private static bool VisitAndCheckOpen(PendingProposal[] batch, Action<PendingProposal> visit)
    {
        bool isOpen = false;
        foreach (PendingProposal proposal in batch)
        {
            isOpen |= VisitAndCheckOpen(proposal, visit);
        }

        return isOpen;
    }

    /// <summary>A batch in this leader's log that is not completely committed yet.</summary>
    /// <param name="First">Its first entry.</param>
    /// <param name="Waiters">Its proposals, one for each entry.</param>
    /// <param name="Since">When it was appended.</param>
    private sealed record ProposalBatch(EntryId First, PendingProposal[] Waiters, TimeSpan Since);
}
