using Akka.Actor;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Log;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>
/// Reads entries back from the journal when they are no longer in memory: for the core, which needs them for a slow peer or the state
/// machine, and for clients. Runs in the node's actor.
/// </summary>
internal sealed class JournalReads(INode node, IActorRef journal)
{
    /// <summary>
    /// After this many failed journal reads in a row, the node fails, so that a restart can find out what is wrong with the journal. Failed
    /// reads for the state machine count, and so do all reads whose entries the core rejects.
    /// </summary>
    private const int MaxFailedReads = 5;

    /// <summary>
    /// How many clients' requests for a single entry may wait for the journal at once. Further ones are refused as overloaded.
    /// </summary>
    private const int MaxOpenEntryReads = 64;

    /// <summary>The most batches that one call of <see cref="FromMemory"/> returns, which bounds its time in the node's actor.</summary>
    private const int MaxBatchesFromMemory = 256;

    /// <summary>
    /// How long the report of a failed read is held back. Its recipient asks again at once, so this is the pause between attempts.
    /// </summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The callbacks of clients' open journal reads, by ticket. These tickets are negative, so they never collide with the core's, which
    /// are positive.
    /// </summary>
    private readonly Dictionary<long, (Action<IReadOnlyList<EntryBatch>> OnRead, Action<JournalReadFailed> OnFailed)> _clientReads = [];

    /// <summary>
    /// For each peer, the first index of the last failed read that was logged, so that repetitions of that read are not logged again.
    /// </summary>
    private readonly Dictionary<NodeId, LogIndex> _loggedFailures = [];

    /// <summary>
    /// The ticket of the latest journal read for a client: the number by which the journal's answer is matched to its request. It counts
    /// down from 0, because the core's tickets are positive.
    /// </summary>
    private long _lastClientTicket;

    /// <summary>
    /// The core's count of failed entry reads when it was last looked at. If the count rises when the core gets a read's result, the core
    /// has rejected those entries.
    /// </summary>
    private long _knownFailedReads;

    /// <summary>
    /// How many clients' requests for a single entry are waiting for the journal. Beyond a limit, further ones are refused as overloaded.
    /// </summary>
    private int _openEntryReads;

    /// <summary>
    /// How many of the core's journal reads have failed since the last one whose entries it accepted. A read for a peer counts only if it
    /// returned wrong entries. At <see cref="MaxFailedReads"/>, the node fails.
    /// </summary>
    private int _failedReadsInARow;

    /// <summary>
    /// Asks the journal for entries that the core needs. The result arrives in <see cref="OnRead"/> or <see cref="OnFailed"/>.
    /// </summary>
    public void Read(Effect.ReadEntries read) => journal.Tell(new ReadJournal(read.Ticket, read.For, read.First, read.Last, read.MaxBytes));

    /// <summary>
    /// Answers a client's request for one committed entry, from memory if possible and otherwise from the journal. If the entry is not
    /// committed yet, is compacted, or has an index that a restore or forced recovery has skipped, the answer says so. The request is
    /// refused as overloaded if too many such reads wait for the journal.
    /// </summary>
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
        else if (_openEntryReads >= MaxOpenEntryReads)
        {
            request.Overload($"{MaxOpenEntryReads} entries are being read from the journal already");
        }
        else
        {
            _openEntryReads++;
            Read(request.Index, request.Index, maxBytes: 1, batches => AnswerFromJournal(Found(request.Index, batches[0])), failed =>
            {
                LogFailure(failed);
                AnswerFromJournal(new CommittedEntryUnavailable(failed.Reason));
            });
        }

        void AnswerFromJournal(CommittedEntryAnswer answer)
        {
            _openEntryReads--;
            request.Answer(answer);
        }
    }

    /// <summary>
    /// Answers the continuous backup's request for committed batches that its <see cref="BackupTail"/> no longer has, from memory or from
    /// the journal. The answer is empty if they are compacted, not committed or unreadable.
    /// </summary>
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

    /// <summary>
    /// Reads a range of durable entries from the journal for a client, up to about <paramref name="maxBytes"/>. One of the two callbacks is
    /// called later, in the node's actor, unless the node ends first.
    /// </summary>
    public void Read(
        LogIndex first, LogIndex last, long maxBytes, Action<IReadOnlyList<EntryBatch>> onRead, Action<JournalReadFailed> onFailed)
    {
        _lastClientTicket--;
        _clientReads.Add(_lastClientTicket, (onRead, onFailed));
        journal.Tell(new ReadJournal(_lastClientTicket, NodeId.None, first, last, maxBytes));
    }

    /// <summary>
    /// Returns the batches of a range that the core has in memory, up to about <paramref name="maxBytes"/>. The list is empty if the first
    /// entry is only in the journal.
    /// </summary>
    public List<EntryBatch> FromMemory(LogIndex first, LogIndex last, long maxBytes)
    {
        List<EntryBatch> batches = [];
        while (first <= last && maxBytes > 0 && batches.Count < MaxBatchesFromMemory && node.Core.BatchAt(first) is { } batch)
        {
            batches.Add(batch);
            first = batch.LastIndex.Next;
            maxBytes -= batch.Encoded.Length;
        }

        return batches;
    }

    /// <summary>
    /// Passes entries from the journal to the client or the core that asked for them. If the core rejects them because they differ from
    /// what it wrote, the read counts as failed.
    /// </summary>
    public void OnRead(JournalRead read)
    {
        if (_clientReads.Remove(read.Ticket, out var client))
        {
            client.OnRead(read.Batches);
            return;
        }

        node.Step(new RaftInput.EntriesRead(read.Ticket, read.Batches));
        if (node.Core.FailedEntryReads == _knownFailedReads)
        {
            _failedReadsInARow = 0;
        }
        else
        {
            _knownFailedReads = node.Core.FailedEntryReads;
            CountFailure($"the journal holds other entries than were written ({read.Batches[0]})", null);
        }
    }

    /// <summary>
    /// Handles a failed journal read. The report first comes back after <see cref="RetryDelay"/>, and then goes to the client or the core
    /// that asked. A read for the state machine counts towards <see cref="MaxFailedReads"/>.
    /// </summary>
    public void OnFailed(JournalReadFailed failed)
    {
        if (!failed.IsDue)
        {
            // The recipient asks again at once, so without a delay the attempts would spin.
            node.Timers.StartSingleTimer(failed, failed with { IsDue = true }, RetryDelay);
            return;
        }

        if (_clientReads.Remove(failed.Ticket, out var client))
        {
            client.OnFailed(failed);
            return;
        }

        LogFailure(failed);
        node.Step(new RaftInput.EntriesUnreadable(failed.Ticket));
        _knownFailedReads = node.Core.FailedEntryReads;
        if (failed.For.IsNone)
        {
            CountFailure(failed.Reason, failed.Cause);
        }
    }

    /// <summary>
    /// Logs a failed read. A read for a peer is logged only once for each first index, because the core repeats it for as long as the peer
    /// needs the entries.
    /// </summary>
    private void LogFailure(JournalReadFailed failed)
    {
        if (failed.For.IsNone || _loggedFailures.GetValueOrDefault(failed.For) != failed.First)
        {
            _loggedFailures[failed.For] = failed.First;
            LogLines.EntriesNotRead(node.Log, failed.Cause, node.Link.Id, node.Link.Self, failed.First, failed.For, failed.Reason);
        }
    }

    /// <summary>Counts a failed read, and fails the node after <see cref="MaxFailedReads"/> in a row.</summary>
    private void CountFailure(string reason, Exception? cause)
    {
        _failedReadsInARow++;
        if (_failedReadsInARow >= MaxFailedReads)
        {
            node.Fail($"entries for the state machine could not be read back: {reason}", cause);
        }
    }

    /// <summary>Builds a client's answer from the entry at this index of the batch.</summary>
    private static CommittedEntryFound Found(LogIndex index, EntryBatch batch)
    {
        LogEntry entry = batch[index];
        return new CommittedEntryFound(index, entry.Id.Term, entry.Kind, entry.Key, entry.Data);
    }
}
