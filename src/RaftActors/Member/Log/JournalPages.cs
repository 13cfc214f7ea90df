using Akka.Configuration;
using Akka.Persistence;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// Cuts the replay of a journal into pages of few bytes. How large an event is shows only when it is there; so the number of events in a
/// page follows from the sizes in the last one, and grows slowly. Only the write-ahead log can end a page by its size.
/// </summary>
/// <param name="highest">The number of the last event.</param>
/// <param name="checkWriters">Whether events of two processes that wrote at the same time are an error.</param>
internal sealed class JournalPages(long highest, bool checkWriters)
{
    private const int PageBytes = 4 << 20;
    private const int MaxEvents = 64;
    private const int MaxSizedEvents = 1024;

    private readonly HashSet<string> _olderWriters = [];
    private string? _writer;
    private long _next = 1;
    private long _end;
    private int _events = 1;
    private int _taken;
    private long _largest;

    /// <summary>The journal takes <see cref="ReadPage.MaxBytes"/>.</summary>
    public bool AreSized { get; init; }

    /// <summary>True when there is nothing left to read.</summary>
    public bool IsDone => _next > highest;

    /// <summary>What an event takes in memory, where it is not compressed.</summary>
    public static int SizeOf(IPersistentRepresentation stored) => (stored.Payload as JournaledEvent)?.Batch?.Encoded.Length ?? 0;

    /// <summary>How long a journal may take for a page: what its section says about the time for one event.</summary>
    public static TimeSpan TimeoutOf(Config config, string plugin)
    {
        string name = plugin.Length > 0 ? plugin : config.GetString("akka.persistence.journal.plugin") ?? string.Empty;
        TimeSpan fallback = config.GetTimeSpan("akka.persistence.journal-plugin-fallback.recovery-event-timeout", TimeSpan.FromSeconds(30));
        return name.Length > 0 ? config.GetTimeSpan($"{name}.recovery-event-timeout", fallback) : fallback;
    }

    /// <summary>
    /// The request for the next page. The first one looks for the first event that is left: what was in front of it is deleted.
    /// </summary>
    public ReadPage Next()
    {
        _taken = 0;
        _largest = 0;
        _end = AreSized || (_events == 1 && _next == 1) ? highest : Math.Min(highest, _next + _events - 1);
        return AreSized ? new ReadPage(_next, _end, MaxSizedEvents) { MaxBytes = PageBytes } : new ReadPage(_next, _end, _events);
    }

    /// <summary>An event of the page is there.</summary>
    /// <exception cref="InvalidOperationException">It was written by a process that had been followed by another: both have written at the
    /// same time.</exception>
    public void Took(long sequenceNr, string writer, int bytes)
    {
        _taken++;
        _next = sequenceNr + 1;
        _largest = Math.Max(_largest, bytes);
        if (writer == _writer)
        {
            return;
        }

        if (_writer is not null)
        {
            _olderWriters.Add(_writer);
        }

        // Akka's replay filter looks for this too, but only within a page.
        if (checkWriters && _olderWriters.Contains(writer))
        {
            throw new InvalidOperationException(
                $"event {sequenceNr} was written by a process that another one had superseded: two processes used this journal at once");
        }

        _writer = writer;
    }

    /// <summary>The page is over.</summary>
    public void End()
    {
        // Where nothing is left the numbers go on: an event behind a gap has to be found, and refused.
        _next = _taken == 0 ? _end + 1 : _next;
        _events = (int)Math.Clamp(PageBytes / Math.Max(1, _largest), 1, Math.Min(MaxEvents, _events * 2));
    }
}
