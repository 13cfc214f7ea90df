using RaftActors.Persistence.Format;
using static RaftActors.Persistence.Tests.Store.LocalJournal;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>An operator's changes and counts. <see cref="ModelSpec"/> mixes them with writes and deletions.</summary>
[Trait("Tier", "Quick")]
public sealed class RepairSpec : IDisposable
{
    private static readonly byte[] Event = Record(Content.Of([1]), "tag");
    private static readonly Payload Small = new(2, "new", Content.Of([2]));

    private readonly LocalJournal _journal = new();

    [Fact]
    public void A_repair_must_be_refused_unless_it_has_seen_the_record_and_comes_from_an_operator()
    {
        SnapshotRecord snapshot = new("a", 1, 5, Small);
        _journal.Do(Write("a", 1, [Event, Event]), new Operation.SaveSnapshot(snapshot));
        Repair.OfEvent removal = new("a", 1, Repair.HashOf(EventsOf("a")[0]), null, "");

        Assert.Throws<CommandRejectedException>(() => _journal.Cluster.Propose<byte[]>(_journal.Leader, removal.Encode()));
        Assert.Equal("replaced event 1 of 'a' at offset 1", _journal.Operate(removal with { Replacement = Small }));
        _journal.Do(new Operation.SaveSnapshot(snapshot with { Timestamp = 6 }), new Operation.DeleteEvents("a", 0));

        AssertRefused("event 1 of 'a' has been changed", removal);
        AssertRefused("snapshot 1 of 'a' has been changed", new Repair.OfSnapshot("a", 1, Repair.HashOf(snapshot), null));
        AssertRefused("has expired", removal with { SequenceNr = 2, Replacement = Small with { Content = new(9, 20_000, []) } });
        AssertRefused("No import", new Repair.RaiseHighest([new("a", 9, 0)]));
        _journal.Do(new Operation.DeleteEvents("a", 2));
        AssertRefused("event 2 of 'a' has been deleted", removal with { SequenceNr = 2 });
        _journal.Do(new Operation.MarkImport("sql", 0));
        AssertRefused("has not finished", removal);

        void AssertRefused(string text, Repair repair) => Assert.Contains(
            text, Assert.Throws<CommandRejectedException>(() => _journal.Operate(repair)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_parts_of_a_replaced_or_removed_payload_must_go_and_those_of_a_kept_one_stay()
    {
        Content[] blobs = [_journal.Upload(2), _journal.Upload(3), _journal.Upload(4), _journal.Upload(5)];
        SnapshotRecord snapshot = new("a", 3, 5, new(1, "", blobs[3]));
        _journal.Do(Write("a", 1, blobs[..3].Select(blob => Record(blob))), new Operation.SaveSnapshot(snapshot));
        byte[][] seen = [.. EventsOf("a").Select(Repair.HashOf)];
        Payload uploaded = Small with { Content = new(99, Limits.Part + 1, []) };

        _journal.Operate(new Repair.OfEvent("a", 1, seen[0], Small with { Content = blobs[0] }, ""));
        _journal.Operate(new Repair.OfEvent("a", 2, seen[1], Small, ""));
        _journal.Operate(new Repair.OfEvent("a", 3, seen[2], null, ""));
        _journal.Operate(new Repair.Upload(99, 0, new byte[Limits.Part + 1]));
        _journal.Operate(new Repair.OfSnapshot("a", 3, Repair.HashOf(snapshot), uploaded));

        Assert.Equal((4, 0), (_journal.Count(_journal.Leader, "parts"), _journal.Count(_journal.Leader, "loose_blobs")));
        Assert.Equal(new IdUsage(new("a", 3, 0), 2, 1, (3 * Limits.Part) + 2), Assert.Single(_journal.Usage("", withBytes: true)));
        _journal.Operate(new Repair.OfSnapshot("a", 3, Repair.HashOf(snapshot with { Payload = uploaded }), null));
        Assert.Equal((2, 0), (_journal.Count(_journal.Leader, "parts"), _journal.Count(_journal.Leader, "snapshots")));
    }

    [Fact]
    public void Removing_every_event_of_a_long_run_must_keep_the_numbers_and_offsets()
    {
        _journal.Do(Write("a", 1, Enumerable.Repeat(Event, 100)));
        List<StoredEvent> events = EventsOf("a");

        // Each of the first half splits a run, so the lists of runs overflow. The second half empties them.
        foreach (StoredEvent next in events.OrderBy(e => (e.SequenceNr % 2, e.SequenceNr * 37 % 101)).ToArray())
        {
            _journal.Operate(new Repair.OfEvent("a", next.SequenceNr, Repair.HashOf(next), null, ""));
            events.Remove(next);
            Assert.Equal(events.Select(e => (e.SequenceNr, e.Offset)), EventsOf("a").Select(e => (e.SequenceNr, e.Offset)));
        }

        Assert.All(["events", "tags", "runs"], table => Assert.Equal(0, _journal.Count(_journal.Leader, table)));
        Assert.Equal([OutcomeKind.StaleWriter, OutcomeKind.Done], _journal.Apply(Write("a", 100, [Event]), Write("a", 101, [Event])));
        Assert.Equal(101, Assert.Single(EventsOf("a")).Offset);
    }

    [Fact]
    public void Counts_must_add_up_over_pages_that_end_within_an_id()
    {
        _journal.Do(Write("p/long", 1, Enumerable.Repeat(Event, 5000)), new Operation.DeleteEvents("p/long", 10), Write("q", 1, [Event]));
        _journal.Do(Enumerable.Range(0, 1000).Select(i => Write($"p/{i:D4}", 1, [Event])));
        _journal.Do(Enumerable.Range(0, 900).Select(i => new Operation.SaveSnapshot(new("p/snapshots", i, 0, Small))));

        List<IdUsage> pieces = _journal.Usage("p/", withBytes: true);

        IdUsage[] ids = [.. pieces.GroupBy(piece => piece.Stored.Id, (_, same) => same.Aggregate((a, b) => a.Plus(b)))];
        Assert.InRange(pieces.Count - ids.Length, 2, 10);
        Assert.Equal(Enumerable.Range(0, 1000).Select(i => new IdUsage(new($"p/{i:D4}", 1, 0), 1, 0, 1)), ids[..1000]);
        Assert.Equal([new(new("p/long", 5000, 10), 4990, 0, 4990), new(new("p/snapshots", 0, 0), 0, 900, 900)], ids[1000..]);
    }

    public void Dispose() => _journal.Dispose();

    private List<StoredEvent> EventsOf(string id) => _journal.ReadAll(bounds => new Request.EventsOfId(id, bounds));
}
