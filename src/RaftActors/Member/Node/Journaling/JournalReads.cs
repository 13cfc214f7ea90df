using Akka.Actor;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Log;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>
/// Committed entries that are no longer in memory, read back from the journal: for slow peers and the state machine, as the core asks, and
/// for clients.
/// </summary>
internal sealed class JournalReads(INode node, IActorRef journal)
{
    /// <summary>After so many failed reads in a row for the state machine, a restart has to find out what is wrong.</summary>
    private const int MaxFailedReads = 5;

    private const int MaxOpenEntryReads = 64;
    private const int MaxBatchesFromMemory = 256;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    // The core's tickets are above 0, those of clients below.
    private readonly Dictionary<long, (Action<IReadOnlyList<EntryBatch>> OnRead, Action<JournalReadFailed> OnFailed)> _clientReads = [];
    private readonly Dictionary<NodeId, LogIndex> _reported = [];
    private long _clientTicket;
    private long _mismatches;
    private int _entryReads;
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
            request.Answer(Found(request.Index, batch));
        }
        else if (_entryReads >= MaxOpenEntryReads)
        {
            request.Overload($"{MaxOpenEntryReads} entries are being read from the journal already");
        }
        else
        {
            _entryReads++;
            Read(request.Index, request.Index, maxBytes: 1, batches => End(Found(request.Index, batches[0])), failed =>
            {
                Report(failed);
                End(new CommittedEntryUnavailable(failed.Reason));
            });
        }

        void End(CommittedEntryAnswer answer)
        {
            _entryReads--;
            request.Answer(answer);
        }
    }

    /// <summary>The backup folder lacks entries that its <see cref="BackupTail"/> does not have.</summary>
    public void Take(PendingLogPage request)
    {
        RaftCore core = node.Core;
        LogIndex last = LogIndex.Min(request.Last, core.CommitIndex);
        if (request.First <= core.LogBase.Index || request.First > last)
        {
            request.Answer([]);
        }
        else if (FromMemory(request.First, last, request.MaxBytes) is [_, ..] batches)
        {
            request.Answer(batches);
        }
        else
        {
            Read(request.First, LogIndex.Min(last, core.DurableIndex), request.MaxBytes, request.Answer, _ => request.Answer([]));
        }
    }

    /// <summary>Reads entries that are on disk. One of the two is called later, in the node's actor, unless the node ends first.</summary>
    public void Read(
        LogIndex first, LogIndex last, long maxBytes, Action<IReadOnlyList<EntryBatch>> onRead, Action<JournalReadFailed> onFailed)
    {
        _clientReads.Add(--_clientTicket, (onRead, onFailed));
        journal.Tell(new ReadJournal(_clientTicket, NodeId.None, first, last, maxBytes));
    }

    /// <summary>The batches of a range, up to about this size; none if its first entry is only in the journal.</summary>
    public List<EntryBatch> FromMemory(LogIndex first, LogIndex last, long maxBytes)
    {
        List<EntryBatch> batches = [];
        while (first <= last && maxBytes > 0 && batches.Count < MaxBatchesFromMemory && node.Core.BatchAt(first) is { } batch)
        {
            batches.Add(batch);
            (first, maxBytes) = (batch.LastIndex.Next, maxBytes - batch.Encoded.Length);
        }

        return batches;
    }

    public void OnRead(JournalRead read)
    {
        if (_clientReads.Remove(read.Ticket, out var client))
        {
            client.OnRead(read.Batches);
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
        if (!failed.IsDue)
        {
            // Whoever hears of it asks again at once.
            node.Timers.StartSingleTimer(failed, failed with { IsDue = true }, RetryAfter);
            return;
        }

        if (_clientReads.Remove(failed.Ticket, out var client))
        {
            client.OnFailed(failed);
            return;
        }

        Report(failed);
        node.Step(new RaftInput.EntriesUnreadable(failed.Ticket));
        _mismatches = node.Core.FailedEntryReads;
        if (failed.For.IsNone)
        {
            CountFailure(failed.Reason, failed.Cause);
        }
    }

    private void Report(JournalReadFailed failed)
    {
        // The core asks again for as long as a peer needs the entries.
        if (failed.For.IsNone || _reported.GetValueOrDefault(failed.For) != failed.First)
        {
            _reported[failed.For] = failed.First;
            LogLines.EntriesNotRead(node.Log, failed.Cause, node.Link.Id, node.Link.Self, failed.First, failed.For, failed.Reason);
        }
    }

    private void CountFailure(string reason, Exception? cause)
    {
        if (++_failedReads >= MaxFailedReads)
        {
            node.Fail($"entries for the state machine could not be read back: {reason}", cause);
        }
    }

    private static CommittedEntryFound Found(LogIndex index, EntryBatch batch)
    {
        LogEntry entry = batch[index];
        return new CommittedEntryFound(index, entry.Id.Term, entry.Kind, entry.Key, entry.Data);
    }
}
