using System.Diagnostics;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>
/// Tracks the writes that the journal has been given and has not confirmed, and measures how long writes take, for health, metrics and
/// traces. Runs in the node's actor.
/// </summary>
internal sealed class JournalWrites(INode node, EntryTraces traces)
{
    /// <summary>The unconfirmed writes, oldest first. The journal confirms them in this order.</summary>
    private readonly Queue<PendingWrite> _writes = new();

    /// <summary>The moving average of the confirmed writes' durations, and the time of the latest confirmation.</summary>
    private readonly WriteTime _time = new();

    /// <summary>How many writes the journal has not confirmed yet.</summary>
    public int Count => _writes.Count;

    /// <summary>The encoded size of the entries in all unconfirmed writes.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// The recent average duration of a write; zero after some seconds without writes. Time in which a write has been waiting does not
    /// count as such idle time.
    /// </summary>
    public TimeSpan AverageTime => _time.At(node.Now - LongestWait);

    /// <summary>How long the oldest write has been waiting for the disk; zero when nothing waits.</summary>
    public TimeSpan LongestWait => _writes.TryPeek(out PendingWrite oldest) ? node.Now - oldest.Since : TimeSpan.Zero;

    /// <summary>
    /// How long writes have been waiting without the journal confirming any; zero if none waits. This is less than
    /// <see cref="LongestWait"/> if the oldest write has queued behind others that were confirmed.
    /// </summary>
    public TimeSpan Silence => TimeSpan.FromTicks(Math.Min(LongestWait.Ticks, (node.Now - _time.Last).Ticks));

    /// <summary>Records a write that is about to go to the journal, with its size, its start and the traces of its entries.</summary>
    public void Add(Effect.Persist persist)
    {
        EntryBatch? batch = (persist.Event as EntriesAppended)?.Batch;
        int bytes = batch?.Encoded.Length ?? 0;
        List<ActivityContext>? traced = batch is null ? null : traces.Take(batch);
        long began = traced is null ? RaftMeter.BeginJournalWrite() : Stopwatch.GetTimestamp();
        _writes.Enqueue(new PendingWrite(persist.Mark, bytes, node.Core.Now, began, traced));
        Bytes += bytes;
    }

    /// <summary>
    /// Removes the writes that the journal has confirmed as on disk, which are all up to this mark in the order of writes. Each one's
    /// duration is reported to the average, the disk's speed, the metrics and its traces.
    /// </summary>
    public void OnDurable(JournalMark mark)
    {
        while (_writes.TryPeek(out PendingWrite write) && write.Mark <= mark)
        {
            _writes.Dequeue();
            Bytes -= write.Bytes;
            TimeSpan now = node.Now;
            _time.Note(now, write.Since);
            node.Link.Resources.Speed.OnWritten(now, now - write.Since);
            RaftMeter.JournalWritten(node.Link, write.Began);
            for (int i = 0; i < write.Traced?.Count; i++)
            {
                RaftTrace.Appended(node.Link, write.Traced[i], Stopwatch.GetElapsedTime(write.Began));
            }
        }
    }

    /// <summary>A write that the journal has not confirmed.</summary>
    /// <param name="Mark">Its position in the order of writes, which the confirmation names.</param>
    /// <param name="Bytes">The encoded size of its entries; 0 for other events.</param>
    /// <param name="Since">When it began, on the node's clock.</param>
    /// <param name="Began">The same as a <c>Stopwatch</c> timestamp; 0 if neither a metric nor a trace needs it.</param>
    /// <param name="Traced">The traces of its entries; null if there are none.</param>
    private readonly record struct PendingWrite(JournalMark Mark, int Bytes, TimeSpan Since, long Began, List<ActivityContext>? Traced);
}
