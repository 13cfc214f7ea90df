using Akka.Configuration;
using Akka.Persistence;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// Divides the replay of a journal into pages of limited size, to bound memory. An event's size is known only once it is read, so the
/// number of events in a page follows from the sizes in the previous one, and grows gradually. Only the write-ahead log can end a page by
/// its size.
/// </summary>
/// <param name="highest">The sequence number of the journal's last event.</param>
/// <param name="checkWriters">Whether events of two processes that wrote at the same time are an error.</param>
internal sealed class JournalPages(long highest, bool checkWriters)
{
    /// <summary>The size in bytes that the events of one page should not exceed.</summary>
    private const int PageBytes = 4 << 20;

    /// <summary>The most events in a page from a journal that cannot end a page by its size.</summary>
    private const int MaxEvents = 64;

    /// <summary>The most events in a page from a journal that also ends the page at <see cref="PageBytes"/>.</summary>
    private const int MaxSizedEvents = 1024;

    /// <summary>
    /// The ids of the writers that a later one has followed. A further event from one of them shows that two processes wrote at once.
    /// </summary>
    private readonly HashSet<string> _olderWriters = [];

    /// <summary>
    /// The GUID of the process run that wrote the latest event that was read; null before the first. It is tracked to detect two processes
    /// that wrote to the journal at once.
    /// </summary>
    private string? _writer;

    /// <summary>The sequence number from which reading continues.</summary>
    private long _next = 1;

    /// <summary>
    /// The highest sequence number that the current page has asked for. If the page turns out empty, reading continues after it.
    /// </summary>
    private long _end;

    /// <summary>
    /// How many events the next page asks for, if the journal cannot end a page by its size. It starts at 1, and at most doubles with each
    /// page.
    /// </summary>
    private int _eventsPerPage = 1;

    /// <summary>How many events of the current page have been read.</summary>
    private int _eventsInPage;

    /// <summary>The size of the largest event in the current page so far, from which the length of the next page is estimated.</summary>
    private long _largestEventBytes;

    /// <summary>True if the journal supports <see cref="ReadPage.MaxBytes"/>, and so ends each page by its size.</summary>
    public bool AreSized { get; init; }

    /// <summary>True when there is nothing left to read.</summary>
    public bool IsDone => _next > highest;

    /// <summary>Returns the bytes that an event's entries take in memory, uncompressed; 0 for an event without entries.</summary>
    public static int SizeOf(IPersistentRepresentation stored) => (stored.Payload as JournaledEvent)?.Batch?.Encoded.Length ?? 0;

    /// <summary>
    /// Returns how long a journal may take for a page: the <c>recovery-event-timeout</c> of its plugin, or Akka's fallback. An empty
    /// <paramref name="plugin"/> means the default journal.
    /// </summary>
    public static TimeSpan TimeoutOf(Config config, string plugin)
    {
        string name = plugin.Length > 0 ? plugin : config.GetString("akka.persistence.journal.plugin") ?? string.Empty;
        TimeSpan fallback = config.GetTimeSpan("akka.persistence.journal-plugin-fallback.recovery-event-timeout", TimeSpan.FromSeconds(30));
        return name.Length > 0 ? config.GetTimeSpan($"{name}.recovery-event-timeout", fallback) : fallback;
    }

    /// <summary>
    /// Begins the next page and returns its request. The first page asks for the whole range, to find the first event that has not been
    /// deleted.
    /// </summary>
    public ReadPage Next()
    {
        _eventsInPage = 0;
        _largestEventBytes = 0;
        bool seeksFirstEvent = _eventsPerPage == 1 && _next == 1;
        _end = AreSized || seeksFirstEvent ? highest : Math.Min(highest, _next + _eventsPerPage - 1);
        return AreSized
            ? new ReadPage(_next, _end, MaxSizedEvents) { MaxBytes = PageBytes }
            : new ReadPage(_next, _end, _eventsPerPage);
    }

    /// <summary>Records an event of the current page as read: its sequence number, the id of its writer, and its size.</summary>
    /// <exception cref="InvalidOperationException">Its writer had been superseded by another: two processes wrote at once.</exception>
    public void Took(long sequenceNr, string writer, int bytes)
    {
        _eventsInPage++;
        _next = sequenceNr + 1;
        _largestEventBytes = Math.Max(_largestEventBytes, bytes);
        if (writer == _writer)
        {
            return;
        }

        if (_writer is not null)
        {
            _olderWriters.Add(_writer);
        }

        // The plugin's replay filter is the application's choice, and sees only one page. If it drops an event, the next one follows a
        // gap, or the next page begins with the dropped one.
        if (checkWriters && _olderWriters.Contains(writer))
        {
            throw new InvalidOperationException(
                $"event {sequenceNr} was written by a process that another one had superseded: two processes used this journal at once");
        }

        _writer = writer;
    }

    /// <summary>Finishes the current page, and chooses the number of events for the next one from the largest event in this one.</summary>
    public void End()
    {
        // After an empty page the search continues past it: an event after a gap has to be found, and refused.
        if (_eventsInPage == 0)
        {
            _next = _end + 1;
        }

        long eventsThatFit = PageBytes / Math.Max(1, _largestEventBytes);
        _eventsPerPage = (int)Math.Clamp(eventsThatFit, 1, Math.Min(MaxEvents, _eventsPerPage * 2));
    }
}
