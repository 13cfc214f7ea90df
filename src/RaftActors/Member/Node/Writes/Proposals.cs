using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Routes clients' proposals: into the log if this member leads, to the leader if another does, or into a queue until one is known.
/// <see cref="OpenProposals"/> holds them, and each one's <see cref="ProposalState"/> decides what may happen to it.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="open">Where each proposal is.</param>
/// <param name="applying">A leader whose state machine has failed takes nothing.</param>
/// <param name="channels">The ways to other leaders.</param>
/// <param name="forwarded">What other leaders have.</param>
/// <param name="sessions">Requests about sessions carry the leader's time.</param>
/// <param name="traces">The others learn which entries belong to a trace.</param>
/// <param name="isWatched">Somebody looks at what the core gets.</param>
/// <param name="gate">Keeps commands that some member could not apply out of the log.</param>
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
    /// The core answers a proposal within the step, so that its ticket only tells clients' entries from the node's own, which have 0.
    /// </summary>
    private const long Ticket = 1;

    // With the headers of its entries, a batch then is no large object for the garbage collector.
    private const int SmallBatchBytes = 64 << 10;

    private static readonly ProposalRefused ReadOnlyAnswer =
        new(RefusalCode.ReadOnly, "the leader is in read-only mode: it refuses writes until an operator disables the mode");

    private static readonly Overloaded MigratingAnswer =
        new("the stream is migrating its state to a new version, and takes no writes until that has ended");

    private readonly List<PendingProposal> _batch = [];

    // Reused for every batch, because the core copies the entries. Null if a watcher of the core may keep the list.
    private readonly List<ProposedEntry>? _entries = isWatched ? null : [];
    private TimeSpan _committedAt;
    private long _order;

    /// <summary>The stream is being stopped: nothing waits for a leader any more.</summary>
    public bool IsStopping { get; private set; }

    /// <inheritdoc cref="CommandGate.IsHolding"/>
    public bool IsHolding => gate?.IsHolding == true;

    public ForwardedProposals Forwarded => forwarded;

    /// <summary>Takes a proposal.</summary>
    /// <returns>True when a batch is full, and <see cref="Flush"/> should not wait for more.</returns>
    public bool Take(PendingProposal proposal)
    {
        // Typed state machines never see an entry's key, so a token can take its place. A session or an expected term is the client's
        // own way to deal with a change of leader.
        proposal.State.IsTracked = gate?.IsTyped == true
            && proposal is { Key: 0, Forward: true, ConcernsSession: false, ExpectedTerm.Value: 0 };
        proposal.Order = ++_order;
        open.Add(proposal);
        return open.Arrived >= node.Link.Settings.MaxBatchEntries || open.ArrivedBytes >= node.Link.Settings.MaxBatchBytes;
    }

    /// <summary>Appends, forwards or queues the proposals that have arrived.</summary>
    public void Flush()
    {
        if (gate?.Admit(open) == false)
        {
            return;
        }

        // The first batch may end the leadership, or everything.
        bool mayOvertake = gate?.IsTyped == true;
        while (open.PeekArrived() is { } next)
        {
            NodeId leader = node.Core.Leader;
            if (mayOvertake && (open.Leaderless > 0 || forwarded.IsInterrupted))
            {
                HoldBackTracked();
                mayOvertake = false;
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

    public void OnAccepted(Effect.ProposalAccepted accepted)
    {
        if (accepted.Ticket == Ticket)
        {
            open.Accept(accepted.First, node.Core.Now);
        }
    }

    public void OnRefused(Effect.ProposalRefused refused)
    {
        if (refused.Ticket != Ticket)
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

    /// <summary>The log makes progress.</summary>
    public void OnCommit()
    {
        _committedAt = node.Core.Now;
        open.RestoreDeadline();
    }

    public void OnForwardedAnswers(ForwardedAnswers answers) => forwarded.OnAnswers(answers).ForEach(Retry);

    /// <summary>Queues a proposal that has returned from a leader for another attempt, ahead of those that arrived after it.</summary>
    public void Retry(PendingProposal proposal)
    {
        proposal.AnswerIfWithdrawn();
        proposal.State.Stall(node.Now);
        AwaitLeader(proposal);
    }

    /// <summary>Appends or forwards the proposals that have arrived, and refuses those that would have to wait.</summary>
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
        AnswerWhereNothingCommits();
        if (!node.Core.Leader.IsNone)
        {
            open.RetryLeaderless();
        }
    }

    private void Propose()
    {
        int most = node.Link.Settings.MaxBatchEntries;
        long bytes = 0;
        List<ProposedEntry> entries = _entries ?? [];

        // A leader without disk space is about to hand over to a member that has some, if a quorum has.
        bool isExhausted = node.Link.DiskSpace == DiskSpace.Exhausted;
        ProposalRefused? diskFull = node.Core.LacksDiskSpace || (isExhausted && !node.Core.HasSuccessor) ? DiskFullAnswer() : null;

        // One batch has one expected term and bounded size.
        while (_batch.Count < most && open.PeekArrived() is { } next)
        {
            bool isFull = bytes + next.Data.Length > Math.Min(node.Link.Settings.MaxBatchBytes, SmallBatchBytes);
            if ((_batch.Count > 0 && (isFull || TermOf(next) != TermOf(_batch[0]))) || gate?.Holds(next) == true)
            {
                break;
            }

            open.TakeArrived();
            if (next is PeerProposal { Chain.IsBroken: true } || (applying.Failure is not null && node.Core.HasSuccessor))
            {
                AwaitLeader(next);
            }
            else if (diskFull is not null && next.Kind is EntryKind.Normal or EntryKind.Session && !IsAllowedReadOnly(next))
            {
                next.Answer(diskFull);
            }
            else if (isExhausted && next.Kind == EntryKind.Normal)
            {
                AwaitLeader(next);
            }
            else if (WhyNot(next) is { } refusal)
            {
                next.Answer(refusal);
            }
            else if (next.State.TryAppend())
            {
                _batch.Add(next);
                ProposedEntry entry = sessions.Stamp(next.ToEntry());
                entries.Add(entry = gate?.Stamp(entry) ?? entry);
                bytes += entry.Data.Length;
            }
        }

        if (_batch.Count == 0)
        {
            return;
        }

        PendingProposal[] batch = [.. _batch];
        _batch.Clear();
        open.Propose(batch);
        traces.Propose(batch);
        node.Step(new RaftInput.Propose(Ticket, entries, TermOf(batch[0])));
        traces.Proposed();
        _entries?.Clear();
    }

    // Tracked proposals of peers name the current term, and share a batch with those that name none.
    private Term TermOf(PendingProposal proposal) => proposal.ExpectedTerm == Term.Zero ? node.Core.Term : proposal.ExpectedTerm;

    /// <summary>Earlier proposals wait for another try, or may need one. The tracked ones that have arrived must not overtake them.</summary>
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

    private ProposalRefused DiskFullAnswer() => new(
        RefusalCode.DiskFull,
        "too few members have disk space for writes. " + (node.Link.Resources.WhyDiskFull is { } own
            ? $"On node {node.Link.Self}, {own}"
            : $"The disk is full on a follower that node {node.Link.Self} needs for a quorum; that node's log names the folder"));

    /// <summary>Why a leader does not take it; null when it does.</summary>
    private ProposalRefused? WhyNot(PendingProposal proposal) =>
        applying.Failure is { } failure ? new ProposalRefused(RefusalCode.StateMachineFailed, failure)
        : node.Link.Status.IsReadOnly && !IsAllowedReadOnly(proposal) ? ReadOnlyAnswer
        : applying.Dispute is { } dispute && node.Link.Settings.ReadOnlyWhenDisputed && !IsAllowedReadOnly(proposal)
            ? new ProposalRefused(RefusalCode.ReadOnly, $"read-only-when-disputed is on, and {dispute}")
        : gate?.WhyNot(proposal);

    /// <summary>Sessions that are open may be kept and closed: the mode must not cost a client what it has.</summary>
    private static bool IsAllowedReadOnly(PendingProposal proposal) =>
        proposal.Kind == EntryKind.Session
        && SessionControl.TryDecode(proposal.Data.Span, out SessionControl? control)
        && control.Operation != SessionOperation.Open;

    /// <summary>Queues a waiting proposal until a leader is known, or redirects its caller if it may not wait.</summary>
    private void AwaitLeader(PendingProposal proposal)
    {
        if (proposal.IsAnswered)
        {
            return;
        }

        // Tracked proposals that are retried, or only wait for their turn, are limited by max-open-requests.
        bool hasRoom = open.Leaderless < node.Link.Settings.MaxWaitingForLeader
            || (proposal.State.IsTracked && (proposal.State.StalledSince is not null || !node.Core.Leader.IsNone));
        if (!proposal.Forward || IsStopping || !hasRoom
            || (MembershipText.WhyItTakesNoPart(node.Core) ?? MembershipText.WhyNotDeployed(node.Core, node.Link)) is not null)
        {
            proposal.Answer(channels.WhoLeads());
            return;
        }

        open.AwaitLeader(proposal, node.Now);
        if (!proposal.State.IsTracked)
        {
            proposal.ShortenDeadline(proposal.State.StalledSince!.Value + node.Link.Settings.LongestSilence);
        }
    }

    private void TimeOutWhenDue(PendingProposal proposal, bool mayProlong)
    {
        // Early enough for the answer to reach a caller on another node, who could otherwise not be sure.
        if (gate?.AwaitsMigration == true && !proposal.State.MayBeInLog
            && node.Now >= proposal.Deadline - (node.Link.Settings.ElectionTimeoutMin / 2))
        {
            proposal.Answer(MigratingAnswer);
        }
        else if (node.Now >= proposal.Deadline && !proposal.TryWaitForUndo(node.Link, node.Now)
            && !(mayProlong && proposal.TryProlong(node.Link, node.Now)))
        {
            proposal.Answer(proposal.State.AtTimeout(channels.WhoLeads()));
        }
    }

    /// <summary>Ends the callers' wait when this leader commits nothing for long, as when its followers' disks hang.</summary>
    private void AnswerWhereNothingCommits()
    {
        TimeSpan before = node.Now - node.Link.Settings.LongestSilence + (node.Link.Settings.ElectionTimeoutMax / 4);
        if (_committedAt <= before)
        {
            open.AnswerInLogSince(before, "nothing has been committed for two election timeouts");
        }
    }
}
