using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Routes clients' proposals: into the log if this member leads, to the leader if another does, or into a queue until one is known.
/// <see cref="OpenProposals"/> holds them, and each one's <see cref="ProposalState"/> decides what may happen to it. Runs in the node's
/// actor.
/// </summary>
/// <param name="node">The node that owns this object.</param>
/// <param name="open">Holds each proposal in the collection for its stage.</param>
/// <param name="applying">Says whether the state machine has failed. Such a leader appends nothing.</param>
/// <param name="channels">The channels to the peers, of which one may lead.</param>
/// <param name="forwarded">Sends proposals to another leader, and takes its answers.</param>
/// <param name="sessions">Stamps requests about sessions with the leader's time.</param>
/// <param name="traces">Tells the followers which entries belong to a trace.</param>
/// <param name="isWatched">True if a simulation observes the core's inputs, and may keep them.</param>
/// <param name="gate">Keeps commands that some member could not apply out of the log. Null only in tests.</param>
internal sealed class Proposals(
    INode node,
    OpenProposals open,
    Applying applying,
    MemberChannels channels,
    ForwardedProposals forwarded,
    SessionTime sessions,
    EntryTraces traces,
    bool isWatched,
    CommandGate? gate = null)
{
    /// <summary>
    /// The ticket of every batch of clients' proposals: the number that the core repeats when it accepts or refuses the batch. The core
    /// answers within the same step, so the ticket need not identify the batch. It only distinguishes clients' entries from the node's own,
    /// whose ticket is 0.
    /// </summary>
    private const long ClientTicket = 1;

    /// <summary>
    /// Limits the commands of one batch to 64 KiB, unless a single one is larger. With the entries' headers, the encoded batch then stays
    /// off the large object heap.
    /// </summary>
    private const int SmallBatchBytes = 64 << 10;

    /// <summary>The answer to every write while an operator has put the leader in read-only mode.</summary>
    private static readonly ProposalRefused ReadOnlyAnswer =
        new(RefusalCode.ReadOnly, "the leader is in read-only mode: it refuses writes until an operator disables the mode");

    /// <summary>
    /// The answer to a proposal whose time runs out while it waits for a migration. It has not entered any log, so the caller may retry.
    /// </summary>
    private static readonly Overloaded MigratingAnswer =
        new("the stream is migrating its state to a new version, and takes no writes until that has ended");

    /// <summary>
    /// The proposals that <see cref="Propose"/> is gathering for the next batch. Empty otherwise, and reused for every batch.
    /// </summary>
    private readonly List<PendingProposal> _batch = [];

    /// <summary>
    /// The list in which a batch's entries go to the core. It is reused, because the core copies the entries. Null if a simulation observes
    /// the core and may keep the list; each batch then gets a new one.
    /// </summary>
    private readonly List<ProposedEntry>? _entries = isWatched ? null : [];

    /// <summary>When entries were last committed. If that is long ago, the callers of proposals in the log are not kept waiting.</summary>
    private TimeSpan _committedAt;

    /// <summary>
    /// The <see cref="PendingProposal.Order"/> of the latest proposal. Proposals are numbered on arrival, so that retries can keep their
    /// order.
    /// </summary>
    private long _lastOrder;

    /// <summary>True once a graceful stop has begun. From then on, a proposal that would have to wait for a leader is refused.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>
    /// True while the command gate keeps arrived proposals queued, for example until a migration has ended. They need another
    /// <see cref="Flush"/> later.
    /// </summary>
    public bool IsHolding => gate?.IsHolding == true;

    /// <summary>The part that sends proposals to another leader, and follows them until they are answered.</summary>
    public ForwardedProposals Forwarded => forwarded;

    /// <summary>
    /// Queues a new proposal for the next <see cref="Flush"/>, and numbers it. A typed command that may be forwarded, and has no key,
    /// session or expected term, is marked as tracked: this member can then recognize its entry in the log, and find out its outcome if the
    /// leader fails.
    /// </summary>
    /// <returns>True if a full batch has gathered, so that the caller should flush at once.</returns>
    public bool Take(PendingProposal proposal)
    {
        // Typed state machines never see an entry's key, so a token can take its place. A session or an expected term is the client's
        // own way to deal with a change of leader.
        proposal.State.IsTracked = gate?.IsTyped == true
            && proposal is { Key: 0, Forward: true, ConcernsSession: false, ExpectedTerm.Value: 0 };
        proposal.Order = ++_lastOrder;
        open.Add(proposal);
        return open.Arrived >= node.Link.Settings.MaxBatchEntries || open.ArrivedBytes >= node.Link.Settings.MaxBatchBytes;
    }

    /// <summary>
    /// Routes all proposals that have arrived: a leader appends them, a follower forwards them to a reachable leader, and otherwise they
    /// wait for one. If the command gate holds them back, they stay queued.
    /// </summary>
    public void Flush()
    {
        if (gate?.Admit(open) == false)
        {
            return;
        }

        // Only typed commands are tracked, and one pass holds back all that have arrived.
        bool mayHaveTracked = gate?.IsTyped == true;

        // The role is checked for each batch, because appending one may end the leadership, or the node.
        while (open.PeekArrived() is { } next)
        {
            NodeId leader = node.Core.Leader;
            if (mayHaveTracked && (open.Leaderless > 0 || forwarded.IsInterrupted))
            {
                HoldBackTracked();
                mayHaveTracked = false;
            }
            else if (node.Core.Role == Role.Leader)
            {
                Propose();
                if (IsHolding)
                {
                    return;
                }
            }
            else if (channels.Actors.TryGetValue(leader, out IActorRef? channel) && channels.IsReachable(leader))
            {
                forwarded.Send(leader, channel);
            }
            else
            {
                open.TakeArrived();
                AwaitLeader(next);
            }
        }
    }

    /// <summary>
    /// Records that the core has appended the batch that was just proposed. Entries that the node has proposed for itself have another
    /// ticket, and are ignored.
    /// </summary>
    public void OnAccepted(Effect.ProposalAccepted accepted)
    {
        if (accepted.Ticket == ClientTicket)
        {
            open.Accept(accepted.First, node.Core.Now);
        }
    }

    /// <summary>
    /// Handles the core's refusal of the batch that was just proposed. Its callers are told if the leader is overloaded, or the term is not
    /// the one they expect. After any other refusal, the proposals wait for a leader.
    /// </summary>
    public void OnRefused(Effect.ProposalRefused refused)
    {
        if (refused.Ticket != ClientTicket)
        {
            return;
        }

        foreach (PendingProposal proposal in open.Refuse())
        {
            proposal.State.OnRefused();
            proposal.AnswerIfWithdrawn();
            switch (refused.Refusal)
            {
                case ProposalRefusal.Overloaded:
                    proposal.Answer(new Overloaded(
                        refused.Reason ?? "too many entries are waiting to be committed (max-uncommitted-entries, max-uncommitted-bytes)"));
                    break;
                case ProposalRefusal.TermChanged:
                    string reason = $"the term is {node.Core.Term}, not {proposal.ExpectedTerm}";
                    proposal.Answer(new ProposalRefused(RefusalCode.TermChanged, reason));
                    break;
                default:
                    AwaitLeader(proposal);
                    break;
            }
        }
    }

    /// <summary>
    /// Notes that entries were committed, so the leader works. Proposals in the log whose deadlines were shortened while they waited for a
    /// leader get their full time back.
    /// </summary>
    public void OnCommit()
    {
        _committedAt = node.Core.Now;
        open.RestoreDeadline();
    }

    /// <summary>
    /// Passes a leader's answers on to the callers, and queues the proposals that the leader has returned for another attempt.
    /// </summary>
    public void OnForwardedAnswers(ForwardedAnswers answers) => forwarded.OnAnswers(answers).ForEach(Retry);

    /// <summary>Queues a proposal that has returned from a leader for another attempt, ahead of those that arrived after it.</summary>
    public void Retry(PendingProposal proposal)
    {
        proposal.AnswerIfWithdrawn();
        proposal.State.Stall(node.Now);
        AwaitLeader(proposal);
    }

    /// <summary>
    /// Begins a graceful stop: appends or forwards the proposals that have arrived, and refuses all that would have to wait.
    /// </summary>
    public void Stop()
    {
        IsStopping = true;
        Flush();
        open.RetryLeaderless();
        open.SweepArrived(static proposal => proposal.Abandon("the stream is being stopped", RefusalCode.Stopping));
    }

    /// <summary>Answers the proposals that are overdue or wait in vain, and retries those that wait for a leader.</summary>
    public void Sweep()
    {
        foreach (ForwardedToLeader sent in open.Forwarded.Values)
        {
            TimeOutWhenDue(sent.Proposal, mayProlong: sent.To == node.Core.Leader && sent.Term == node.Core.Term);
        }

        forwarded.Sweep();
        open.Sweep(proposal => TimeOutWhenDue(proposal, mayProlong: true));
        AnswerIfNothingCommits();
        if (!node.Core.Leader.IsNone)
        {
            open.RetryLeaderless();
        }
    }

    /// <summary>
    /// On the leader: takes one batch from the arrived proposals, and gives it to the core to append. A batch is limited in count and size,
    /// and has one expected term. Proposals that must stay out of the log are refused or requeued on the way.
    /// </summary>
    private void Propose()
    {
        int maxEntries = node.Link.Settings.MaxBatchEntries;
        long bytes = 0;
        List<ProposedEntry> entries = _entries ?? [];

        // Writes are refused if no quorum has disk space. If only this leader has none, they wait for the successor that it hands over to.
        bool isOwnDiskFull = node.Link.DiskSpace == DiskSpace.Exhausted;
        bool lacksDiskSpace = node.Core.LacksDiskSpace || (isOwnDiskFull && !node.Core.HasSuccessor);
        ProposalRefused? diskFull = lacksDiskSpace ? DiskFullAnswer() : null;
        while (_batch.Count < maxEntries && open.PeekArrived() is { } next)
        {
            if (!FitsInBatch(next, bytes) || gate?.Holds(next) == true)
            {
                break;
            }

            open.TakeArrived();
            if (TryAdmit(next, diskFull, isOwnDiskFull))
            {
                _batch.Add(next);
                ProposedEntry entry = ToStampedEntry(next);
                entries.Add(entry);
                bytes += entry.Data.Length;
            }
        }

        if (_batch.Count > 0)
        {
            AppendBatch(entries);
        }
    }

    /// <summary>
    /// True if a proposal may join the batch that is being gathered, which has <paramref name="batchBytes"/> so far: it keeps the batch
    /// within its size, and expects the same term. An empty batch takes any proposal.
    /// </summary>
    private bool FitsInBatch(PendingProposal proposal, long batchBytes)
    {
        if (_batch.Count == 0)
        {
            return true;
        }

        bool hasRoom = batchBytes + proposal.Data.Length <= Math.Min(node.Link.Settings.MaxBatchBytes, SmallBatchBytes);
        return hasRoom && ExpectedTermOf(proposal) == ExpectedTermOf(_batch[0]);
    }

    /// <summary>On the leader: decides whether a proposal enters the log now, and if so, marks it as appended.</summary>
    /// <param name="proposal">A proposal that has been taken from the queue.</param>
    /// <param name="diskFull">The refusal for writes if too few members have disk space; otherwise null.</param>
    /// <param name="isOwnDiskFull">True if this member's disk is full.</param>
    /// <returns>False if the proposal was refused, left to the next leader, or cancelled by its caller.</returns>
    private bool TryAdmit(PendingProposal proposal, ProposalRefused? diskFull, bool isOwnDiskFull)
    {
        // A peer's proposal must not overtake its predecessor that was lost or returned.
        bool isOutOfOrder = proposal is PeerProposal { Chain.IsBroken: true };
        if (isOutOfOrder || (applying.Failure is not null && node.Core.HasSuccessor))
        {
            AwaitLeader(proposal);
            return false;
        }

        if (diskFull is not null && proposal.Kind is EntryKind.Normal or EntryKind.Session && !IsAllowedReadOnly(proposal))
        {
            proposal.Answer(diskFull);
            return false;
        }

        if (isOwnDiskFull && proposal.Kind == EntryKind.Normal)
        {
            AwaitLeader(proposal);
            return false;
        }

        if (WhyNot(proposal) is { } refusal)
        {
            proposal.Answer(refusal);
            return false;
        }

        return proposal.State.TryAppend();
    }

    /// <summary>
    /// Turns a proposal into its log entry, with the leader's time added if it is a session request or a command that needs the time.
    /// </summary>
    private ProposedEntry ToStampedEntry(PendingProposal proposal)
    {
        ProposedEntry entry = sessions.Stamp(proposal.ToEntry());
        return gate?.Stamp(entry) ?? entry;
    }

    /// <summary>
    /// Gives the entries of the gathered batch to the core, which answers within this step with <see cref="OnAccepted"/> or
    /// <see cref="OnRefused"/>. The lists are then empty for the next batch.
    /// </summary>
    private void AppendBatch(List<ProposedEntry> entries)
    {
        PendingProposal[] batch = [.. _batch];
        _batch.Clear();
        open.Propose(batch);
        traces.BeginPropose(batch);
        node.Step(new RaftInput.Propose(ClientTicket, entries, ExpectedTermOf(batch[0])));
        traces.EndPropose();
        _entries?.Clear();
    }

    /// <summary>
    /// The only term in which a proposal may be appended. One that names none counts as expecting the current term, so that it can share a
    /// batch with the proposals that peers have forwarded for exactly that term.
    /// </summary>
    private Term ExpectedTermOf(PendingProposal proposal) => proposal.ExpectedTerm == Term.Zero ? node.Core.Term : proposal.ExpectedTerm;

    /// <summary>
    /// Moves the arrived tracked proposals into the queue of those that wait for a leader, and leaves the others. Tracked proposals are
    /// retried after a change of leader, and keep their order. So they must not overtake earlier ones that wait for a retry, or may need
    /// one.
    /// </summary>
    private void HoldBackTracked()
    {
        for (int left = open.Arrived; left > 0; left--)
        {
            PendingProposal proposal = open.TakeArrived();
            if (proposal.State.IsTracked)
            {
                AwaitLeader(proposal);
            }
            else
            {
                open.Add(proposal);
            }
        }
    }

    /// <summary>
    /// Builds the refusal for writes while too few members have disk space. It says whether the full disk is this node's or a follower's.
    /// </summary>
    private ProposalRefused DiskFullAnswer()
    {
        string where = node.Link.Resources.WhyDiskFull is { } own
            ? $"On node {node.Link.Self}, {own}"
            : $"The disk is full on a follower that node {node.Link.Self} needs for a quorum; that node's log names the folder";
        return new ProposalRefused(RefusalCode.DiskFull, "too few members have disk space for writes. " + where);
    }

    /// <summary>
    /// Returns the leader's refusal of a proposal: its state machine has failed, the stream is read-only, or the command gate objects. Null
    /// if the proposal may be appended.
    /// </summary>
    private ProposalRefused? WhyNot(PendingProposal proposal)
    {
        if (applying.Failure is { } failure)
        {
            return new ProposalRefused(RefusalCode.StateMachineFailed, failure);
        }

        if (node.Link.Status.IsReadOnly && !IsAllowedReadOnly(proposal))
        {
            return ReadOnlyAnswer;
        }

        if (applying.WhyNoMajority is { } dispute && node.Link.Settings.ReadOnlyWhenDisputed && !IsAllowedReadOnly(proposal))
        {
            return new ProposalRefused(RefusalCode.ReadOnly, $"the stream takes no writes, because {dispute}");
        }

        return gate?.WhyNot(proposal);
    }

    /// <summary>
    /// True for the proposals that a leader takes even in read-only mode or with full disks: session requests, except opening one. A client
    /// must be able to keep or close the session that it already has.
    /// </summary>
    private static bool IsAllowedReadOnly(PendingProposal proposal) =>
        proposal.Kind == EntryKind.Session
        && SessionControl.TryDecode(proposal.Data.Span, out SessionControl? control)
        && control.Operation != SessionOperation.Open;

    /// <summary>
    /// Queues a proposal until a leader can take it, or answers <c>NotLeader</c> if it may not wait. It waits for at most two election
    /// timeouts from when it first had to. A tracked one, which this member retries across changes of leader, waits until its own deadline.
    /// </summary>
    private void AwaitLeader(PendingProposal proposal)
    {
        if (proposal.IsAnswered)
        {
            return;
        }

        if (!MayAwaitLeader(proposal))
        {
            proposal.Answer(channels.RedirectToLeader());
            return;
        }

        open.AwaitLeader(proposal, node.Now);
        if (!proposal.State.IsTracked)
        {
            proposal.ShortenDeadline(proposal.State.StalledSince!.Value + node.Link.Settings.LongestSilence);
        }
    }

    /// <summary>
    /// True if a proposal may wait for a leader: it may be forwarded, the node is not stopping, the queue has room, and this member can
    /// expect a leader soon.
    /// </summary>
    private bool MayAwaitLeader(PendingProposal proposal)
    {
        if (!proposal.Forward || IsStopping)
        {
            return false;
        }

        // Tracked proposals that are retried, or only wait for their turn, are limited by max-open-requests alone.
        bool isExemptFromLimit = proposal.State.IsTracked && (proposal.State.StalledSince is not null || !node.Core.Leader.IsNone);
        if (!isExemptFromLimit && open.Leaderless >= node.Link.Settings.MaxWaitingForLeader)
        {
            return false;
        }

        return MembershipText.WhyItTakesNoPart(node.Core) is null && MembershipText.WhyNotDeployed(node.Core, node.Link) is null;
    }

    /// <summary>
    /// Answers a proposal whose deadline has passed, unless the deadline can be extended. One that waits for a migration is refused a
    /// little before its deadline.
    /// </summary>
    /// <param name="proposal">An open proposal.</param>
    /// <param name="mayProlong">
    /// True if a transfer of fragments may extend the deadline. False if the proposal's leader was replaced.
    /// </param>
    private void TimeOutWhenDue(PendingProposal proposal, bool mayProlong)
    {
        // The refusal comes early enough to reach a caller on another node, who could otherwise not be sure of the outcome.
        bool awaitsMigration = gate?.AwaitsMigration == true && !proposal.State.MayBeInLog;
        if (awaitsMigration && node.Now >= proposal.Deadline - (node.Link.Settings.ElectionTimeoutMin / 2))
        {
            proposal.Answer(MigratingAnswer);
            return;
        }

        if (node.Now < proposal.Deadline)
        {
            return;
        }

        bool isExtended = proposal.TryWaitForUndo(node.Link, node.Now) || (mayProlong && proposal.TryProlong(node.Link, node.Now));
        if (!isExtended)
        {
            proposal.Answer(proposal.State.AtTimeout(channels.RedirectToLeader()));
        }
    }

    /// <summary>
    /// Answers "outcome unknown" to the proposals that have been in the log for nearly two election timeouts, if nothing at all was
    /// committed in that time. That happens when the followers' disks hang, and the callers should not wait for them. Tracked proposals,
    /// whose outcome the log will still show, keep waiting.
    /// </summary>
    private void AnswerIfNothingCommits()
    {
        TimeSpan before = node.Now - node.Link.Settings.LongestSilence + (node.Link.Settings.ElectionTimeoutMax / 4);
        if (_committedAt <= before)
        {
            open.AnswerInLogSince(before, "nothing has been committed for two election timeouts");
        }
    }
}
