using Akka;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;
using RaftActors.Persistence.Plugins;

namespace RaftActors.Persistence;

/// <summary>
/// The queries of the replicated journal. All deliver events in one total order, whose positions are <see cref="Sequence"/> offsets. A
/// query sees every event that was acknowledged before it started. A live one is woken by new events, and waits through outages.
/// </summary>
/// <remarks>Get it with <c>system.ReadJournalFor&lt;RaftReadJournal&gt;(RaftReadJournal.Identifier)</c>.</remarks>
public sealed class RaftReadJournal :
    IEventsByPersistenceIdQuery,
    ICurrentEventsByPersistenceIdQuery,
    IEventsByTagQuery,
    ICurrentEventsByTagQuery,
    IAllEventsQuery,
    ICurrentAllEventsQuery,
    IPersistenceIdsQuery,
    ICurrentPersistenceIdsQuery
{
    /// <summary>The plugin's path in the configuration.</summary>
    public const string Identifier = "akka.persistence.query.journal.raft";

    private readonly PageClient _pages;
    private readonly EnvelopeReader _envelopes;

    internal RaftReadJournal(PageClient pages, EnvelopeReader envelopes) => (_pages, _envelopes) = (pages, envelopes);

    /// <summary>The defaults, which Akka loads by this name.</summary>
    public static Config DefaultConfiguration() => RaftPersistence.DefaultConfig();

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        EventsOf(persistenceId, fromSequenceNr, toSequenceNr, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        EventsOf(persistenceId, fromSequenceNr, toSequenceNr, isLive: false);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset = null) =>
        EventsInOrder(Checked(tag), offset, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset = null) =>
        EventsInOrder(Checked(tag), offset, isLive: false);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset? offset = null) => EventsInOrder(null, offset, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset? offset = null) => EventsInOrder(null, offset, isLive: false);

    /// <inheritdoc/>
    public Source<string, NotUsed> PersistenceIds() => Ids(isLive: true);

    /// <inheritdoc/>
    public Source<string, NotUsed> CurrentPersistenceIds() => Ids(isLive: false);

    private static string Checked(string tag)
    {
        ArgumentNullException.ThrowIfNull(tag);
        Refusals.CheckTag(tag);
        return tag;
    }

    private static Source<T, NotUsed> SourceOf<T>(Func<CancellationToken, IAsyncEnumerable<IEnumerable<T>>> read) =>
        Source.FromGraph(new GroupSource<T>(read));

    private Source<EventEnvelope, NotUsed> EventsOf(string persistenceId, long from, long to, bool isLive)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        Refusals.CheckId(persistenceId);
        return SourceOf(token =>
            _envelopes.ReadAsync(_pages.EventsOf(persistenceId, from, to, isLive, token), persistenceId, isLive, token));
    }

    private Source<EventEnvelope, NotUsed> EventsInOrder(string? tag, Offset? offset, bool isLive) =>
        offset is null or NoOffset or Sequence or FromEnd
            ? SourceOf(token => _envelopes.ReadAsync(PagesInOrder(tag, offset, isLive, token), id: null, isLive, token))
            : throw new ArgumentException(
                $"{offset.GetType().Name} is not supported. Use NoOffset, FromEnd, or the Sequence of an envelope.", nameof(offset));

    private IAsyncEnumerable<Page<StoredEvent>> PagesInOrder(string? tag, Offset? offset, bool isLive, CancellationToken token) =>
        offset is FromEnd last
            ? _pages.LastEvents(tag, last.Count, isLive, token)
            : _pages.EventsInOrder(tag, Math.Max(0, (offset as Sequence)?.Value ?? 0), isLive, token);

    private Source<string, NotUsed> Ids(bool isLive) =>
        SourceOf(token => _pages.Ids(isLive, token).Select(static page => page.Items.Select(static stored => stored.Id)));
}
