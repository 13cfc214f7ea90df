using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Persistence;
using RaftActors.Internal.Members.Log;
using RaftActors.Persistence;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>Reads a range of committed, durable entries from the journal of a running member, bypassing the member's actors.</summary>
/// <remarks>
/// A journal also holds entries that a later leader has replaced. The first pass finds the events that truncate the log, so that the second
/// can leave out what they replaced. Memory use does not grow with the length of the log.
/// </remarks>
internal sealed class CommittedLog(ActorSystem system, string plugin, string persistenceId, LogIndex first, LogIndex last) : IDisposable
{
    /// <summary>
    /// The journal events in which a later leader overwrote entries, each with its sequence number and the first index that it replaced.
    /// The first pass finds them, so that the second leaves out the replaced entries. Both numbers ascend, because a truncation that
    /// reaches further back takes the place of earlier ones.
    /// </summary>
    private readonly List<(long SequenceNr, LogIndex From)> _truncations = [];

    /// <summary>The actor that reads pages of the journal. <see cref="ScanAsync"/> starts it, unless the range is empty.</summary>
    private IActorRef? _reader;

    /// <summary>The journal's last event when the first pass began. Both passes stop there, so they see the same events.</summary>
    private long _highestSequenceNr;

    /// <summary>The index of the last entry of the range.</summary>
    public LogIndex Last => last;

    /// <summary>The size of the batches that <see cref="CopyAsync"/> will write; known after the first pass.</summary>
    public long Bytes { get; private set; }

    /// <summary>The first pass over the journal: finds the events that truncate the log, and computes <see cref="Bytes"/>.</summary>
    public async Task ScanAsync(CancellationToken cancellation)
    {
        if (first > last)
        {
            return;
        }

        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(plugin);
        _reader = system.ActorOf(JournalReader.Props(journal, persistenceId, JournalPages.TimeoutOf(system.Settings.Config, plugin)));
        _highestSequenceNr = (await AskAsync(new ReadPage(1, 0, 0), cancellation).ConfigureAwait(false)).Highest;
        LogIndex end = LogIndex.Zero;
        long bytes = 0;
        await foreach ((long sequenceNr, EntryBatch batch) in BatchesAsync(cancellation).ConfigureAwait(false))
        {
            if (batch.FirstIndex <= end && batch.FirstIndex <= last)
            {
                _truncations.RemoveAll(t => t.From >= batch.FirstIndex);
                _truncations.Add((sequenceNr, batch.FirstIndex));
            }

            end = batch.LastIndex;
            bytes += Cut(batch, last)?.Encoded.Length ?? 0;
        }

        if (_truncations.Count > 0)
        {
            // The sum includes replaced entries.
            bytes = 0;
            await foreach (EntryBatch batch in ReadAsync(cancellation).ConfigureAwait(false))
            {
                bytes += batch.Encoded.Length;
            }
        }

        Bytes = bytes;
    }

    /// <summary>
    /// The second pass over the journal: writes the entries of the range to a backup. Call it after <see cref="ScanAsync"/>.
    /// </summary>
    public async Task CopyAsync(BackupWriter writer, CancellationToken cancellation)
    {
        await foreach (EntryBatch batch in ReadAsync(cancellation).ConfigureAwait(false))
        {
            await writer.WriteEntriesAsync(batch).ConfigureAwait(false);
        }
    }

    /// <summary>Stops the actor that reads the journal.</summary>
    public void Dispose()
    {
        if (_reader is not null)
        {
            system.Stop(_reader);
        }
    }

    /// <summary>
    /// Yields the entries of the range in order, without those that a later event has replaced. It throws if one is missing, because the
    /// log has been compacted meanwhile.
    /// </summary>
    private async IAsyncEnumerable<EntryBatch> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        LogIndex next = first;
        int truncation = 0;
        await foreach ((long sequenceNr, EntryBatch stored) in BatchesAsync(cancellation).ConfigureAwait(false))
        {
            while (truncation < _truncations.Count && _truncations[truncation].SequenceNr <= sequenceNr)
            {
                truncation++;
            }

            LogIndex lastNotReplaced = truncation < _truncations.Count ? _truncations[truncation].From.Previous : last;
            if (Cut(stored, lastNotReplaced) is not { } batch)
            {
                continue;
            }

            if (batch.FirstIndex != next)
            {
                break;
            }

            yield return batch;
            next = batch.LastIndex.Next;
            if (next > last)
            {
                break;
            }
        }

        if (next <= last)
        {
            throw new BackupException($"entry {next} was compacted while it was being backed up. Run the backup again");
        }
    }

    /// <summary>
    /// The part of a batch from the range's first index up to <paramref name="upTo"/>; null if the batch has none of those entries.
    /// </summary>
    private EntryBatch? Cut(EntryBatch batch, LogIndex upTo)
    {
        LogIndex from = LogIndex.Max(batch.FirstIndex, first);
        LogIndex to = LogIndex.Min(batch.LastIndex, upTo);
        return from <= to ? batch.Slice(from, to) : null;
    }

    /// <summary>
    /// Reads the journal page by page, and yields every stored batch with its event's number, including batches that were replaced.
    /// </summary>
    private async IAsyncEnumerable<(long SequenceNr, EntryBatch Batch)> BatchesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        JournalPages pages = new(_highestSequenceNr, checkWriters: false);
        while (!pages.IsDone)
        {
            JournalPage page = await AskAsync(pages.Next(), cancellation).ConfigureAwait(false);
            foreach (IPersistentRepresentation stored in page.Events)
            {
                EntryBatch? batch = stored.Payload is UnreadableEvent unreadable
                    ? throw new BackupException($"event {stored.SequenceNr} of its journal is damaged: {unreadable.Error}")
                    : (stored.Payload as JournaledEvent)?.Batch;
                pages.Took(stored.SequenceNr, stored.WriterGuid ?? "", batch?.Encoded.Length ?? 0);
                if (batch is not null)
                {
                    yield return (stored.SequenceNr, batch);
                }
            }

            pages.End();
        }
    }

    /// <summary>Asks the reader for one page of the journal, and throws the journal's failure if it reports one.</summary>
    private async Task<JournalPage> AskAsync(ReadPage request, CancellationToken cancellation)
    {
        // The reader has its own timeout.
        JournalPage page = await _reader.Ask<JournalPage>(request, Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        if (page.Failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        return page;
    }
}
