using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>Serves subscriptions with applied entries, from memory or the journal. It keeps only their open requests.</summary>
internal sealed class CommandPages(
    INode node, Applying applying, MachineView machine, JournalReads journal, HeldLog held, MachineMailbox stateMachine,
    RaftClock clock)
{
    // The journal also serves the writes.
    private const int MaxJournalReads = 4;

    private readonly List<PendingCommandPage> _waiting = [];
    private readonly List<PendingCommandPage> _reading = [];
    private readonly List<PendingCommandPage> _attaching = [];
    private readonly SplitPage _split = new();

    private ReaderState Readers => held.Positions.State;

    // A replica that is not declared is stopped by whoever placed it, which ends its subscriptions normally.
    private string? WhyNoMoreEntries => node.Link.Definition.IsDeclared ? MembershipText.WhyItTakesNoPart(node.Core) : null;

    /// <summary>
    /// False for a request that does not belong to this folder. Those that do are no open requests: a subscription may wait for days, and
    /// must neither keep the node's sweep running nor delay a stop.
    /// </summary>
    public bool TryTake(ClientRequest request)
    {
        switch (request)
        {
            case PendingCommandPage page:
                Take(page);
                return true;
            case PendingReaders readers:
                held.Take(readers);
                return true;
            case PendingReaderPosition position:
                position.Answer(Readers.Positions.GetValueOrDefault(position.Reader, CommandEnvelope.Released));
                return true;
            case PendingRead read when machine.Typed is not null && PageQuery.Decode(read.Request.Span) is { } query:
                Take(read, query);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Answers the waiting requests that can be answered now.</summary>
    public void Review()
    {
        _split.Expire(clock);

        // An answered request holds its page.
        _attaching.RemoveAll(static earlier => earlier.IsAnswered);
        if (_waiting.Count > 0)
        {
            _waiting.RemoveAll(TryServe);
        }

        if (applying.HasEnded)
        {
            TimeOut(_attaching);
        }
    }

    /// <summary>A member that has lost its leader may be cut off, so its clients ask again, and are then sent to another.</summary>
    public void OnNewLeader(NodeId leader)
    {
        if (leader.IsNone)
        {
            _waiting.FindAll(static request => request.IsOfClient).ForEach(static r => r.Answer(new PendingCommandPage.NotReached()));
        }
    }

    /// <summary>Sends the waiting subscriptions back to their gate, which says whether there is more to wait for.</summary>
    public void EndWaits() => TimeOut(_waiting);

    /// <summary>The node ends. Subscriptions ask its successor.</summary>
    public void Abandon()
    {
        EndWaits();
        TimeOut(_reading);
        TimeOut(_attaching);
    }

    private static void TimeOut(List<PendingCommandPage> requests)
    {
        requests.ForEach(static request => request.TimeOut());
        requests.Clear();
    }

    // An idle stream is never reviewed. Pruning a list only when it is full, and leaving it half empty, takes constant time on average.
    private static void Keep(List<PendingCommandPage> requests, PendingCommandPage request)
    {
        if (requests.Count == requests.Capacity)
        {
            requests.RemoveAll(static earlier => earlier.IsAnswered);
            requests.Capacity = 2 * (requests.Count + 1);
        }

        requests.Add(request);
    }

    // Unlike a subscriber on this node, a client can turn to another member, so it does not wait here for a recovery.
    private void Take(PendingRead read, PageQuery query)
    {
        bool isCutOff = node.Core.Leader.IsNone && query.After >= node.Core.AppliedIndex;
        if ((applying.Failure ?? (isCutOff ? "the member knows no leader" : null)) is { } why)
        {
            read.Answer(new ReadFailed(why, node.Core.Leader, CanRetry: true));
            return;
        }

        int maxBytes = Math.Min(node.Link.MaxMessageBytes, (read as ForeignRead)?.MaxResultBytes ?? int.MaxValue);
        if (_split.TryContinue(query, maxBytes, clock.Now) is { } part)
        {
            read.Answer(part);
            return;
        }

        CancellationTokenSource expiry = new(PageQuery.Wait);
        PendingCommandPage request = new(query.After, waits: true, query.Content)
        {
            IsOfClient = true,
            OnAnswer = outcome =>
            {
                expiry.Dispose();
                read.Answer(PageReply.Encode(query, outcome, maxBytes, whole => _split.Keep(query, whole, clock.Now)));
            },
        };
        _ = expiry.Token.Register(() => request.Answer(new PendingCommandPage.NotReached()));
        Take(request);
    }

    private void Take(PendingCommandPage request)
    {
        if (machine.Typed is null || node.Core.Membership.Find(node.Link.Self) is { Kind: MemberKind.LogOnly })
        {
            string why = machine.Typed is null ? "its state machine takes bytes, not typed commands" : "a log-only member applies nothing";
            request.Answer(new PendingCommandPage.Failed(why, MayPass: false));
        }
        else if (!request.Waits && request.After > node.Core.AppliedIndex && WhyNoMoreEntries is null)
        {
            request.Answer(new PendingCommandPage.NotReached());
        }
        else if (!TryServe(request))
        {
            Wait(request);
        }
    }

    private void Wait(PendingCommandPage request)
    {
        if (node.Link.Gate.IsShuttingDown)
        {
            // The subscription now has a time limit, which it checks before it asks again.
            request.TimeOut();
            return;
        }

        Keep(_waiting, request);
    }

    private bool TryServe(PendingCommandPage request)
    {
        RaftCore core = node.Core;
        LogIndex first = request.After.Next;

        if (first > core.AppliedIndex && core.AppliedIndex >= core.CommitIndex && WhyNoMoreEntries is { } why)
        {
            request.Answer(new PendingCommandPage.Failed(why, MayPass: true));
            return true;
        }

        // The query that follows tells a failure.
        if (request.Content == PageContent.Index && (first <= core.AppliedIndex || applying.Failure is not null))
        {
            request.Answer(new PendingCommandPage.Found(new CommandPage([], first, core.AppliedIndex, [])));
            return true;
        }

        // What a diverged member has rejected or accepted cannot be trusted.
        if (first > core.AppliedIndex || applying is { Failure: not null, FailureHealth: StreamHealth.Diverged or StreamHealth.CatchingUp })
        {
            return false;
        }

        // Only the state says which commands have taken effect, and has their events.
        if (applying.HasStoppedBefore(core.AppliedIndex))
        {
            return false;
        }

        if (request.Content != PageContent.CommandsAndEvents || Readers.EventsAfter is not { } eventsAfter)
        {
            Read(request);
        }
        else if (applying.HasEnded)
        {
            request.Answer(new PendingCommandPage.Failed("the state machine's actor has ended", MayPass: true));
        }
        else if (request.After.Value < eventsAfter)
        {
            _ = held.RefuseAsync(request);
        }
        else
        {
            Keep(_attaching, request);
            request.EventSource = Attach;
            Read(request);
        }

        return true;
    }

    private void Attach(AttachEvents page)
    {
        if (applying.Migration is not { Attempt: not null })
        {
            stateMachine.Tell(page);
        }
        else if (applying.StandIn is { } standIn)
        {
            standIn.Take(page);
        }
        else
        {
            // The stand-in may not be ready yet, and the mailbox would keep the page for the whole migration.
            page.Request.TimeOut();
        }
    }

    private void Read(PendingCommandPage request)
    {
        RaftCore core = node.Core;
        if (request.After < core.LogBase.Index)
        {
            held.Take(request);
            return;
        }

        if (journal.FromMemory(request.After.Next, core.AppliedIndex, CommandPage.MaxBytes) is [_, ..] batches)
        {
            Answer(request, batches, core.AppliedIndex);
        }
        else
        {
            ReadJournal(request, LogIndex.Min(core.AppliedIndex, core.DurableIndex));
        }
    }

    private void ReadJournal(PendingCommandPage request, LogIndex last)
    {
        if (_reading.Count >= MaxJournalReads || last <= request.After)
        {
            request.Answer(new PendingCommandPage.TryAgain());
            return;
        }

        _reading.Add(request);
        journal.Read(request.After.Next, last, CommandPage.MaxBytes, OnRead, OnFailed);

        void OnRead(IReadOnlyList<EntryBatch> batches)
        {
            _reading.Remove(request);
            Answer(request, batches, last);
        }

        // A compaction may have overtaken the read; the next attempt tells.
        void OnFailed(JournalReadFailed failed)
        {
            _reading.Remove(request);
            request.Answer(new PendingCommandPage.Failed(failed.Reason, MayPass: true));
        }
    }

    private void Answer(PendingCommandPage request, IReadOnlyList<EntryBatch> batches, LogIndex upTo)
    {
        LogIndex first = request.After.Next;
        LogIndex last = LogIndex.Min(batches[^1].LastIndex, upTo);
        IneffectiveView ineffective = Readers.Ineffective;
        if (request.After < ineffective.KnownAfter || batches[0].FirstIndex > first)
        {
            request.Answer(held.Compacted(request.After));
        }
        else
        {
            request.Deliver(new CommandPage(batches, first, last, ineffective.Within(first, last)));
        }
    }
}
