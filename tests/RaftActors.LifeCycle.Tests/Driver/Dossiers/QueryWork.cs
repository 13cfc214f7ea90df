using Akka;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using RaftActors.Persistence;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>Queries that end, with any bounds and offsets. Each must give exactly what the <see cref="Dossier"/> has.</summary>
internal sealed class QueryWork(Cluster cluster, Dossier dossier)
{
    /// <summary>An envelope has the event and its tags, and the same offset in every query on every node.</summary>
    public static void CheckEnvelope(Dossier dossier, EventEnvelope envelope, Dossier.Event stored)
    {
        long offset = ((Sequence)envelope.Offset).Value;
        bool isSame = envelope.PersistenceId == dossier.Id && stored.Deposit.Equals(envelope.Event)
            && envelope.Tags.Order(StringComparer.Ordinal).SequenceEqual(stored.Tags);
        ThrowUnless(isSame, "a query has wrong events", () => $"event {stored.SequenceNr} of {dossier.Id} has changed");
        stored.Offset ??= offset;
        bool isInOrder = stored.Offset == offset && dossier.Events.TrueForAll(
            other => other.Offset is not { } known || known.CompareTo(offset) == other.SequenceNr.CompareTo(stored.SequenceNr));
        ThrowUnless(isInOrder, "offsets are in no order", () => $"event {stored.SequenceNr} of {dossier.Id} has {offset}");
    }

    public Task ByIdAsync()
    {
        (long from, long to) = (cluster.OneOf(0, AnyNumber()), cluster.OneOf(long.MaxValue, AnyNumber()));
        bool isLive = to <= dossier.Highest && cluster.Random.Next(2) == 0;
        return RunAsync(
            $"from {from} to {to}",
            journal => isLive
                ? journal.EventsByPersistenceId(dossier.Id, from, to)
                : journal.CurrentEventsByPersistenceId(dossier.Id, from, to),
            dossier.Present.Where(e => e.SequenceNr >= from && e.SequenceNr <= to));
    }

    /// <summary>From the beginning, after the offset of any event, also a deleted one, or the last few.</summary>
    public Task ByTagAsync()
    {
        string tag = cluster.OneOf(dossier.Tags);
        IEnumerable<Dossier.Event> tagged = dossier.Present.Where(e => e.Tags.Contains(tag));
        if (cluster.Random.Next(3) == 0)
        {
            int last = cluster.Random.Next(1, 8);
            return RunAsync(
                $"last {last} of {tag}", journal => journal.CurrentEventsByTag(tag, Offset.FromEnd(last)), tagged.TakeLast(last));
        }

        Dossier.Event? after = cluster.OneOf(null, AnySeen());
        Offset offset = after is null ? Offset.NoOffset() : Offset.Sequence(after.Offset!.Value);
        return RunAsync(
            $"{tag} after {after?.SequenceNr}",
            journal => journal.CurrentEventsByTag(tag, offset),
            tagged.Where(e => e.SequenceNr > (after?.SequenceNr ?? 0)));
    }

    public Task AllAsync() => AnySeen() is not { } after ? ByIdAsync() : RunAsync(
        $"all after {after.SequenceNr}",
        journal => journal.CurrentAllEvents(Offset.Sequence(after.Offset!.Value)).Where(e => e.PersistenceId == dossier.Id),
        dossier.Present.Where(e => e.SequenceNr > after.SequenceNr));

    /// <summary>The ID is listed once, also if all its events are deleted.</summary>
    public async Task IdsAsync()
    {
        IEnumerable<string> ids = await PersistentActors.RunAsync(cluster.AnyNode(), journal => journal.CurrentPersistenceIds());
        bool isListed = ids.Distinct().Count() == ids.Count() && (ids.Contains(dossier.Id) || dossier.Highest == 0);
        ThrowUnless(isListed, "an ID is not listed once", () => $"{dossier.Id} in {string.Join(", ", ids)}");
    }

    /// <summary>A current query ends where the journal has ended at its start, although more is written after its first event.</summary>
    public async Task WriteDuringAsync(Func<Task> write)
    {
        string tag = cluster.OneOf(dossier.Tags);
        Task? written = null;
        try
        {
            await RunAsync(
                $"{tag} during a write",
                journal => journal.CurrentEventsByTag(tag).SelectAsync(1, async envelope =>
                {
                    await Task.WhenAny(written ??= write());
                    return envelope;
                }),
                dossier.Present.Where(e => e.Tags.Contains(tag)));
        }
        finally
        {
            await (written ??= Task.CompletedTask);
        }
    }

    private long AnyNumber() => cluster.Random.NextInt64(dossier.Highest + 2);

    private Dossier.Event? AnySeen() => dossier.Events.FindAll(e => e.Offset is not null) is [_, ..] seen ? cluster.OneOf([.. seen]) : null;

    private async Task RunAsync(string what, Func<RaftReadJournal, Source<EventEnvelope, NotUsed>> query, IEnumerable<Dossier.Event> events)
    {
        Dossier.Event[] expected = [.. events];
        EventEnvelope[] found = [.. await PersistentActors.RunAsync(cluster.AnyNode(), query)];
        ThrowUnless(
            found.Select(e => e.SequenceNr).SequenceEqual(expected.Select(e => e.SequenceNr)),
            "a query has wrong events",
            () => $"{dossier.Id}, {what}, gives [{string.Join(", ", found.Select(e => e.SequenceNr))}], "
                + $"not [{string.Join(", ", expected.Select(e => e.SequenceNr))}]");
        foreach ((EventEnvelope envelope, Dossier.Event stored) in found.Zip(expected))
        {
            CheckEnvelope(dossier, envelope, stored);
        }
    }
}
