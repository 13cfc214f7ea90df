using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Log;
using RaftActors.Internal.NodeParts;

namespace RaftActors.Internal.Node;

/// <summary>
/// Committed entries that are no longer in memory, read back from the journal: for slow peers and the state machine, as the core asks, and
/// for clients that ask for one of them.
/// </summary>
internal sealed class JournalReads(INode node, IActorRef journal)
{
    /// <summary>After so many failed reads in a row for the state machine, a new start has to find out what is wrong with the journal.</summary>
    private const int MaxFailedReads = 5;

    private const int MaxOpenClientReads = 64;

    // The journal also serves the writes.
    private const int MaxOpenPageReads = 4;

    // The core's tickets are above 0, those of clients below.
    private readonly Dictionary<long, PendingEntryRead> _clientReads = [];
    private readonly Dictionary<long, (PendingCommandPage Request, Action<IReadOnlyList<EntryBatch>> OnRead)> _pageReads = [];
    private readonly Dictionary<NodeId, LogIndex> _reported = [];
    private long _clientTicket;
    private long _mismatches;
    private int _failedReads;

    /// <summary>The core needs entries.</summary>
    public void Read(Effect.ReadEntries read) => journal.Tell(new ReadJournal(read.Ticket, read.For, read.First, read.Last, read.MaxBytes));

    /// <summary>A client asks for one committed entry.</summary>
    public void Take(PendingEntryRead request)
    {
        RaftCore core = node.Core;
        if (request.Index > core.CommitIndex)
        {
            request.Answer(new CommittedEntryNotYet(core.CommitIndex));
        }
        else if (request.Index <= core.LogBase.Index)
        {
            string reason = $"entry {request.Index} is compacted: the log starts after {core.LogBase.Index}";
            request.Answer(new CommittedEntryUnavailable(reason) { IsBeforeLog = request.Index < core.LogBase.Index });
        }
        else if (core.EntryFrom(request.Index) is var next && next != request.Index)
        {
            string reason = $"there is no entry {request.Index}: after a restore or a forced recovery, the log continues at {next}";
            request.Answer(new CommittedEntryUnavailable(reason) { GapEnd = next });
        }
        else if (core.BatchAt(request.Index) is { } batch)
        {
            Answer(request, batch);
        }
        else if (_clientReads.Count >= MaxOpenClientReads)
        {
            request.Overload($"{MaxOpenClientReads} entries are being read from the journal already");
        }
        else
        {
            long ticket = --_clientTicket;
            _clientReads.Add(ticket, request);
            journal.Tell(new ReadJournal(ticket, NodeId.None, request.Index, request.Index, 1));
        }
    }

    /// <summary>A subscription needs entries that are no longer in memory.</summary>
    public void ReadPage(PendingCommandPage request, LogIndex last, long maxBytes, Action<IReadOnlyList<EntryBatch>> onRead)
    {
        if (_pageReads.Count >= MaxOpenPageReads || last <= request.After)
        {
            request.Answer(new PendingCommandPage.TryAgain());
            return;
        }

        _pageReads.Add(--_clientTicket, (request, onRead));
        journal.Tell(new ReadJournal(_clientTicket, NodeId.None, request.After.Next, last, maxBytes));
    }

    public void AbandonPages()
    {
        foreach ((PendingCommandPage request, _) in _pageReads.Values)
        {
            request.Answer(new PendingCommandPage.TryAgain());
        }

        _pageReads.Clear();
    }

    public void OnRead(JournalRead read)
    {
        if (read.Ticket < 0)
        {
            if (_clientReads.Remove(read.Ticket, out PendingEntryRead? request))
            {
                Answer(request, read.Batches[0]);
            }
            else if (_pageReads.Remove(read.Ticket, out var page))
            {
                page.OnRead(read.Batches);
            }

            return;
        }

        node.Step(new RaftInput.EntriesRead(read.Ticket, read.Batches));
        if (node.Core.FailedEntryReads == _mismatches)
        {
            _failedReads = 0;
        }
        else
        {
            _mismatches = node.Core.FailedEntryReads;
            CountFailure($"the journal holds other entries than were written ({read.Batches[0]})", null);
        }
    }

    public void OnFailed(JournalReadFailed failed)
    {
        if (_pageReads.Remove(failed.Ticket, out var page))
        {
            // A compaction may have overtaken the read; the next attempt tells.
            page.Request.Answer(new PendingCommandPage.Failed(failed.Reason, MayPass: true));
            return;
        }

        // The core asks again for as long as a peer needs the entries.
        if (failed.For.IsNone || _reported.GetValueOrDefault(failed.For) != failed.First)
        {
            _reported[failed.For] = failed.First;
            LogLines.EntriesNotRead(node.Log, failed.Cause, node.Link.Id, node.Link.Self, failed.First, failed.For, failed.Reason);
        }

        if (failed.Ticket < 0)
        {
            if (_clientReads.Remove(failed.Ticket, out PendingEntryRead? request))
            {
                request.Answer(new CommittedEntryUnavailable(failed.Reason));
            }

            return;
        }

        node.Step(new RaftInput.EntriesUnreadable(failed.Ticket));
        _mismatches = node.Core.FailedEntryReads;
        if (failed.For.IsNone)
        {
            CountFailure(failed.Reason, failed.Cause);
        }
    }

    private void CountFailure(string reason, Exception? cause)
    {
        if (++_failedReads >= MaxFailedReads)
        {
            node.Fail($"entries for the state machine could not be read back: {reason}", cause);
        }
    }

    private static void Answer(PendingEntryRead request, EntryBatch batch)
    {
        LogEntry entry = batch[request.Index];
        request.Answer(new CommittedEntryFound(request.Index, entry.Id.Term, entry.Kind, entry.Key, entry.Data));
    }
}
