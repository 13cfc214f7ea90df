using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Leaders;

/// <summary>The metrics and the progress of one durable reader during one term. They outlast the runs that fail. Thread-safe.</summary>
internal sealed class ReaderMeasure
{
    private static readonly ConcurrentDictionary<(string Reader, CancellationToken Term), ReaderMeasure> Running = new();
    private static readonly AsyncLocal<ReaderMeasure?> Calling = new();
    private static readonly SeriesLimit FailureSeries = new();

    private static readonly Counter<long> Failures = RaftMeter.Parts.First.CreateCounter<long>(
        "raftactors.reader.failures", "{failure}", "How often a durable reader has failed, and was retried.");

    private static readonly StreamGauge Lag = new(
        RaftMeter.Parts,
        "raftactors.reader.lag",
        "{entry}",
        "Applied entries that a durable reader has not handled yet.",
        static () => Running.Values.GroupBy(r => r._stream.Link, (link, all) => new MemberReadings(link, all.SelectMany(r => r.Read()))));

    private readonly RaftStream _stream;
    private readonly KeyValuePair<string, object?> _name;

    // Only the node's actor uses it.
    private readonly Backlog _unhandled = new();
    private long _position = -1;
    private int _deletions;
    private volatile string? _failure;

    private ReaderMeasure(RaftStream stream, string reader) => (_stream, _name) = (stream, new("reader", reader));

    /// <summary>It is reported until the token is cancelled.</summary>
    public static ReaderMeasure Of(RaftStream stream, string reader, CancellationToken term)
    {
        // Static fields may be initialized as late as their first use.
        _ = Lag.Enabled;
        ReaderMeasure created = new(stream, reader), measure = Running.GetOrAdd((reader, term), created);
        if (measure == created)
        {
            term.Register(() => Running.TryRemove((reader, term), out _));
            stream.Link.Status.Work.Add(measure.WhyStuck, term);
        }

        return measure;
    }

    /// <summary>How far a reader of a stream that this node leads is, -1 before its start, and its last failure or empty.</summary>
    public static (string Name, long Position, string Failure) ProgressOf(RaftStream stream, string reader) =>
        Running.Where(r => r.Value._stream.Link == stream.Link && r.Key.Reader == reader && !r.Key.Term.IsCancellationRequested)
            .Select(r => r.Value).FirstOrDefault() is { } found
            ? (reader, Volatile.Read(ref found._deletions) > 0 ? long.MaxValue : Volatile.Read(ref found._position), found._failure ?? "")
            : (reader, -1, "");

    /// <summary>A handler that deletes its own stream counts as finished meanwhile, or it would wait for itself.</summary>
    public static IDisposable? ExcuseCaller(StreamId deleted) =>
        Calling.Value is { } caller && caller._stream.Id == deleted ? new Deletion(caller) : null;

    /// <summary>The current asynchronous flow is this reader's.</summary>
    public void MarkCaller() => Calling.Value = this;

    public void MoveTo(LogIndex position)
    {
        if (Interlocked.Exchange(ref _position, position.Value) != position.Value)
        {
            _failure = null;
        }
    }

    public void Failed(Exception cause)
    {
        _failure = cause.FullMessage();
        Failures.Add(1, FailureSeries.TagsOf(_stream.Link, _name));
    }

    private string? WhyStuck(StallCheck check)
    {
        long position = Volatile.Read(ref _position);
        return check.Overdue(_unhandled.Note(position, position < _stream.Link.Status.AppliedIndex.Value, check.Now)) is { } seconds
            ? $"reader {_name.Value} has handled nothing after entry {Math.Max(0, position)} for {seconds} s: "
                + (_failure ?? "its handler has not returned, or it gets no entries")
            : null;
    }

    private IEnumerable<Reading> Read()
    {
        if (Volatile.Read(ref _position) is >= 0 and long position)
        {
            EntryCounter entries = _stream.Link.Status.Last?.Entries ?? EntryCounter.WithoutLog;
            long lag = entries.Count(new LogIndex(position), _stream.Link.Status.AppliedIndex);
            yield return Reading.Of(lag, isProblem: lag > 0, _name);
        }
    }

    private sealed class Deletion : IDisposable
    {
        private readonly ReaderMeasure _reader;

        public Deletion(ReaderMeasure reader) => Interlocked.Increment(ref (_reader = reader)._deletions);

        public void Dispose() => Interlocked.Decrement(ref _reader._deletions);
    }
}
