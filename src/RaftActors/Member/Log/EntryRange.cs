using Akka.Persistence;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Log;

/// <summary>Picks the entries of a <see cref="ReadJournal"/> from a page of events, without what later events have replaced.</summary>
/// <param name="persistenceId">The journal.</param>
/// <param name="read">The request.</param>
/// <param name="places">Where its entries are; at least one.</param>
/// <param name="joiner">Joins small batches.</param>
/// <param name="joinUpTo">The last event that was written before this start.</param>
internal sealed class EntryRange(
    string persistenceId, ReadJournal read, IReadOnlyList<BatchLocation> places, BatchJoiner joiner, long joinUpTo)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly List<EntryBatch> _batches = [];

    /// <summary>Its answer is a <see cref="JournalRead"/> or a <see cref="JournalReadFailed"/>.</summary>
    public ReadPage Request =>
        new(places[0].SequenceNr, places[^1].SequenceNr, places[^1].SequenceNr - places[0].SequenceNr + 1) { Finish = Pick };

    private object Pick(JournalPage page)
    {
        int found = 0;
        foreach (IPersistentRepresentation stored in page.Events)
        {
            if (found == places.Count || stored.SequenceNr != places[found].SequenceNr)
            {
                continue;
            }

            BatchLocation place = places[found++];
            EntryBatch? batch = (stored.Payload as JournaledEvent)?.Batch;
            if (batch is null || batch.FirstIndex != place.First || batch.LastIndex < place.Last)
            {
                string what = stored.Payload is UnreadableEvent bad ? $"is damaged: {bad.Error}" : "is not the one that was written there";
                JournalCorruptException cause = new(persistenceId, stored.SequenceNr, $"the event {what}");
                return read.Failed($"the event at sequence number {stored.SequenceNr} {what}", cause);
            }

            Add(batch.Slice(place.First, place.Last), mayJoin: stored.SequenceNr <= joinUpTo);
        }

        TakeJoined();
        return page switch
        {
            { IsTimedOut: true } => read.Failed($"the journal has not answered for {Timeout.TotalSeconds:0} s"),
            { Failure: { } cause } => read.Failed($"the journal could not read: {cause.FullMessage()}", cause),
            _ when found == 0 => read.Failed($"the event at sequence number {places[0].SequenceNr} is missing"),
            _ => new JournalRead(read.Ticket, _batches),
        };
    }

    private void Add(EntryBatch batch, bool mayJoin)
    {
        if (mayJoin && joiner.TryAdd(batch))
        {
            return;
        }

        TakeJoined();
        if (!mayJoin || !joiner.TryAdd(batch))
        {
            _batches.Add(batch);
        }
    }

    private void TakeJoined()
    {
        if (joiner.Count > 0)
        {
            _batches.Add(joiner.Take());
        }
    }
}
