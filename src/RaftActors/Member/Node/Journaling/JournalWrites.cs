using System.Diagnostics;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>What was given to the journal and is not known to be on disk.</summary>
internal sealed class JournalWrites(INode node, EntryTraces traces)
{
    private readonly Queue<Write> _writes = new();
    private readonly WriteTime _time = new();

    public int Count => _writes.Count;

    public long Bytes { get; private set; }

    /// <summary>How long a write takes on average, lately. That is not forgotten while a write waits.</summary>
    public TimeSpan AverageTime => _time.At(node.Now - LongestWait);

    /// <summary>How long the oldest write has been waiting for the disk; zero when nothing waits.</summary>
    public TimeSpan LongestWait => _writes.TryPeek(out Write oldest) ? node.Now - oldest.Since : TimeSpan.Zero;

    /// <summary>How long writes have been waiting without any being confirmed. A write may also have waited behind earlier ones.</summary>
    public TimeSpan Silence => TimeSpan.FromTicks(Math.Min(LongestWait.Ticks, (node.Now - _time.Last).Ticks));

    /// <summary>The journal gets this now.</summary>
    public void Add(Effect.Persist persist)
    {
        EntryBatch? batch = (persist.Event as EntriesAppended)?.Batch;
        int bytes = batch?.Encoded.Length ?? 0;
        List<ActivityContext>? traced = batch is null ? null : traces.Take(batch);
        long began = traced is null ? RaftMeter.BeginJournalWrite() : Stopwatch.GetTimestamp();
        _writes.Enqueue(new Write(persist.Mark, bytes, node.Core.Now, began, traced));
        Bytes += bytes;
    }

    /// <summary>Everything up to this mark is on disk.</summary>
    public void OnDurable(JournalMark mark)
    {
        while (_writes.TryPeek(out Write write) && write.Mark <= mark)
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

    private readonly record struct Write(JournalMark Mark, int Bytes, TimeSpan Since, long Began, List<ActivityContext>? Traced);
}
