using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Every proposal that a node has taken and nobody has answered. Each is in one place, which says how far it has come: arrived, waiting for
/// a leader, with another leader, being proposed, in the log, or committed. Belongs to one actor.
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

    /// <summary>Nothing is left, but perhaps answered proposals that no sweep has met yet are.</summary>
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

    /// <summary>Takes it out. Anyone who does has to put it in another place, or answer it.</summary>
    public PendingProposal TakeArrived()
    {
        PendingProposal proposal = _arrived.Dequeue();
        ArrivedBytes = _arrived.Count == 0 ? 0 : ArrivedBytes - proposal.Data.Length;
        return proposal;
    }

    /// <summary>No log has it, and nobody is known who would take it.</summary>
    public void AwaitLeader(PendingProposal proposal, TimeSpan now)
    {
        proposal.StalledSince ??= now;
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

    /// <summary>They are in the log, from this entry on.</summary>
    public void Accept(EntryId first, TimeSpan now)
    {
        if (_proposing is not { } batch)
        {
            return;
        }

        _proposing = null;
        foreach (PendingProposal proposal in batch)
        {
            if (!proposal.IsTracked)
            {
                proposal.ReleaseData();
            }

            _hasStalled |= proposal.StalledSince is not null;
        }

        _inLog.Enqueue(new ProposalBatch(first, batch, now));
    }

    /// <summary>They are certainly not in the log. Each needs another place, or an answer.</summary>
    public PendingProposal[] Refuse()
    {
        PendingProposal[] batch = _proposing ?? [];
        _proposing = null;
        return batch;
    }

    /// <summary>The log makes progress: what waited long to get into it has its client's time again.</summary>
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
    /// A batch is applied to its end. It is let go when it is the oldest, with all in front of it that are answered. Its proposals can be
    /// used again if the state machine has answered all of them: before, somebody may still go through the whole batch.
    /// </summary>
    public void Applied(PendingProposal[] batch)
    {
        while (_committed.TryPeek(out PendingProposal[]? oldest) && AreAnswered(oldest))
        {
            _committed.Dequeue();
            if (ReferenceEquals(oldest, batch))
            {
                Release(batch);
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
    public void ReleaseCommittedOfSessions(string reason) =>
        AnswerAll([.. _committed.SelectMany(static batch => batch).Where(static p => p.ConcernsSession)], new OutcomeUnknown(reason));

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
    /// Shows every proposal that is not answered to <paramref name="look"/>, then lets go of what is answered. Those that another leader
    /// has are not shown: their deadlines depend on that leader.
    /// </summary>
    public void Sweep(Action<ClientRequest> look)
    {
        Keep(_arrived, look);
        Keep(_leaderless, look);
        foreach ((ulong token, ForwardedToLeader forwarded) in _forwarded)
        {
            if (forwarded.Proposal.IsAnswered)
            {
                _forwarded.Remove(token);
            }
        }

        for (int i = _inLog.Count; i > 0; i--)
        {
            ProposalBatch batch = _inLog.Dequeue();
            if (IsOpen(batch.Waiters, look))
            {
                _inLog.Enqueue(batch);
            }
        }

        for (int i = _committed.Count; i > 0; i--)
        {
            PendingProposal[] batch = _committed.Dequeue();
            if (IsOpen(batch, look))
            {
                _committed.Enqueue(batch);
            }
        }

        ArrivedBytes = _arrived.Sum(static p => (long)p.Data.Length);
    }

    /// <summary>Lets go of everything; each proposal is shown once before.</summary>
    public void Clear(Action<ClientRequest> look)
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
        Array.ForEach(all, look.Invoke);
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
        return sent is { Proposal.IsTracked: true } && sent.Term == entry.Id.Term ? sent : null;
    }

    private static void Doubt(PendingProposal proposal, OutcomeUnknown unknown)
    {
        if (proposal.IsTracked)
        {
            proposal.Doubt = unknown;
        }
        else
        {
            proposal.Answer(unknown);
        }
    }

    private static void Keep(Queue<PendingProposal> queue, Action<ClientRequest> look)
    {
        for (int i = queue.Count; i > 0; i--)
        {
            PendingProposal proposal = queue.Dequeue();
            if (IsOpen(proposal, look))
            {
                queue.Enqueue(proposal);
            }
        }
    }

    private static bool IsOpen(PendingProposal proposal, Action<ClientRequest> look)
    {
        if (!proposal.IsAnswered)
        {
            look(proposal);
        }

        return !proposal.IsAnswered;
    }

    private static bool IsOpen(PendingProposal[] batch, Action<ClientRequest> look)
    {
        bool isOpen = false;
        foreach (PendingProposal proposal in batch)
        {
            isOpen |= IsOpen(proposal, look);
        }

        return isOpen;
    }

    private static void AnswerAll(PendingProposal[] proposals, ProposalAnswer answer)
    {
        foreach (PendingProposal proposal in proposals)
        {
            proposal.Answer(answer);
        }
    }

    private static void Release(PendingProposal[] batch)
    {
        if (Array.TrueForAll(batch, static p => p.WentStraight))
        {
            Array.ForEach(batch, static p => p.LetGo());
        }
    }

    // They are answered in the order of the log: mostly the last alone tells that there is nothing to do.
    private static bool AreAnswered(PendingProposal[] batch)
    {
        for (int i = batch.Length - 1; i >= 0; i--)
        {
            if (!batch[i].IsAnswered)
            {
                return false;
            }
        }

        return true;
    }
}
