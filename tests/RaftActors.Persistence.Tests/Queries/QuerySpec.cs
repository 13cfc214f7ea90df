using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using RaftActors.Persistence.Tests.Contract;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Queries;

/// <summary>What the eight queries deliver, and when they end.</summary>
[Trait("Tier", "Quick")]
[Collection(Name)]
public sealed class QuerySpec(JournalCluster cluster)
{
    private readonly string _tag = $"tag {Guid.NewGuid()}";

    public static TheoryData<string> Nodes => JournalCluster.Nodes;

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task Current_queries_must_agree_on_the_envelopes_and_keep_to_their_bounds(string node)
    {
        using Readers readers = new(cluster[node]);
        RaftReadJournal journal = readers.Journal;
        Offset start = await readers.EndAsync();
        (Incarnation a, Incarnation b) = (new(cluster.All[0]), new(cluster[OnClient]));
        await a.WriteAsync(new Tagged("a1", [_tag, "other"]), "a2");
        await b.WriteAsync(Tag("b1"));
        await a.WriteAsync(Tag("a3"));

        EventEnvelope[] all = await readers.AllAsync(journal.CurrentAllEvents(start));

        Assert.Equal(
            [(a.Id, 1, "a1"), (a.Id, 2, "a2"), (b.Id, 1, "b1"), (a.Id, 3, "a3")],
            all.Select(e => (e.PersistenceId, (int)e.SequenceNr, $"{e.Event}")));
        Assert.Equal(["other", _tag], all[0].Tags);
        Assert.Equal((await a.ReplayAsync())[0].Timestamp, all[0].Timestamp);
        await ExpectAsync(journal.CurrentAllEvents(all[1].Offset), 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(_tag, Offset.NoOffset()), 0, 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(_tag, all[0].Offset), 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(_tag.ToUpperInvariant()));
        await ExpectAsync(journal.CurrentEventsByTag(_tag, Offset.Sequence(long.MaxValue)));
        await ExpectAsync(journal.CurrentAllEvents(Offset.FromEnd(3)), 1, 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(_tag, Offset.FromEnd(2)), 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(_tag, Offset.FromEnd(100)), 0, 2, 3);
        await ExpectAsync(journal.CurrentEventsByTag(NewId(), Offset.FromEnd(1)));
        await ExpectAsync(journal.CurrentEventsByPersistenceId(a.Id, 0, long.MaxValue), 0, 1, 3);
        await ExpectAsync(journal.CurrentEventsByPersistenceId(a.Id, 2, 2), 1);
        await ExpectAsync(journal.CurrentEventsByPersistenceId(a.Id, 3, 2));
        await ExpectAsync(journal.CurrentEventsByPersistenceId(a.Id, long.MinValue, -1));
        await ExpectAsync(journal.CurrentEventsByPersistenceId(NewId(), 0, long.MaxValue));

        async Task ExpectAsync(Akka.Streams.Dsl.Source<EventEnvelope, Akka.NotUsed> query, params int[] expected) =>
            Assert.Equal(expected.Select(i => Describe(all[i])), (await readers.AllAsync(query)).Select(Describe));
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task Live_queries_must_deliver_what_exists_and_then_what_is_written_elsewhere(string node)
    {
        using Readers readers = new(cluster[node]);
        Offset start = await readers.EndAsync();
        Incarnation actor = new(cluster.All[0]);
        await actor.WriteAsync(Tag("old"));
        Reader<EventEnvelope>[] live =
        [
            readers.Start(readers.Journal.EventsByPersistenceId(actor.Id, 0, 4)),
            readers.Start(readers.Journal.EventsByTag(_tag)),
            readers.Start(readers.Journal.AllEvents(start)),
            readers.Start(readers.Journal.EventsByTag(_tag, Offset.FromEnd(1))),
            readers.Start(readers.Journal.AllEvents(Offset.FromEnd(1))),
        ];
        await ExpectAsync("old");

        string large = new('x', 300_000);
        await actor.WriteAsync(Tag(large));
        await ExpectAsync(large);
        await actor.WriteBatchAsync([[Tag("before the gap")], [Coin.Unwritable], [Tag("after it")]]);
        await ExpectAsync("before the gap");

        Assert.Empty(await live[0].TakeAsync());
        live = live[1..];
        await ExpectAsync("after it");

        async Task ExpectAsync(string expected) =>
            Assert.All(await Task.WhenAll(live.Select(reader => reader.NextAsync())), envelope => Assert.Equal(expected, envelope.Event));
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task Each_id_must_be_listed_once_over_many_pages_also_if_its_events_are_deleted(string node)
    {
        using Readers readers = new(cluster[node]);
        Incarnation[] actors = [.. Enumerable.Range(0, 150).Select(_ => new Incarnation(cluster[OnVoter], NewId().PadRight(900)))];
        await Task.WhenAll(actors.Select(actor => actor.WriteAsync("one", "two")));
        await actors[0].DeleteAsync(2);

        string[] current = await readers.AllAsync(readers.Journal.CurrentPersistenceIds());
        Reader<string> live = readers.Start(readers.Journal.PersistenceIds());

        Assert.Distinct(current);
        Assert.Empty(actors.Select(actor => actor.Id).Except(current));
        Assert.Equal(current, await live.TakeAsync(current.Length));
        await actors[0].WriteAsync("three");
        Incarnation added = new(cluster[OnClient]);
        await added.WriteAsync("one");
        Assert.Equal(added.Id, await live.NextAsync());
    }

    [Fact]
    public async Task A_query_must_complete_without_demand_beyond_its_last_element()
    {
        using Readers readers = new(cluster[OnClient]);
        Offset start = await readers.EndAsync();
        Incarnation actor = new(cluster[OnVoter]);
        await actor.WriteAsync(Tag("only"));

        await readers.Start(readers.Journal.CurrentAllEvents(start)).Ended;
        await readers.Start(readers.Journal.CurrentEventsByTag(_tag)).Ended;
        await readers.Start(readers.Journal.CurrentEventsByPersistenceId(actor.Id, 0, long.MaxValue)).Ended;
        await readers.Start(readers.Journal.EventsByPersistenceId(actor.Id, 0, 1)).Ended;
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task A_current_query_of_many_pages_must_end_where_the_journal_ended_at_its_start(string node)
    {
        using Readers readers = new(cluster[node]);
        Offset start = await readers.EndAsync();
        Incarnation actor = new(cluster[OnVoter]);
        await actor.WriteAsync([.. Enumerable.Range(1, 500).Select(n => Tag($"{n}".PadRight(1000)))]);
        Reader<EventEnvelope>[] current =
        [
            readers.Start(readers.Journal.CurrentAllEvents(start)),
            readers.Start(readers.Journal.CurrentAllEvents(Offset.FromEnd(500))),
            readers.Start(readers.Journal.CurrentEventsByTag(_tag)),
            readers.Start(readers.Journal.CurrentEventsByPersistenceId(actor.Id, 1, long.MaxValue)),
        ];
        Assert.All(await Task.WhenAll(current.Select(reader => reader.NextAsync())), first => Assert.Equal(1, first.SequenceNr));

        await actor.WriteAsync(Tag("late"));

        Assert.All(
            await Task.WhenAll(current.Select(reader => reader.TakeAsync())),
            rest => Assert.Equal(Enumerable.Range(2, 499), rest.Select(envelope => (int)envelope.SequenceNr)));
    }

    [Fact]
    public async Task Deleted_events_must_be_gone_at_once_although_their_sweep_takes_many_steps()
    {
        using Readers readers = new(cluster[SmallFrames]);
        Offset start = await readers.EndAsync();
        Incarnation deleted = new(cluster[OnVoter]);
        await new Incarnation(cluster[OnVoter]).WriteAsync(Tag("first"));
        await deleted.WriteAsync([.. Enumerable.Repeat(Tag(Array.Empty<byte>()), 10_000), Tag("last")]);

        await deleted.DeleteAsync(10_000);

        object[][] found = await Task.WhenAll(
            readers.EventsAsync(readers.Journal.CurrentAllEvents(start)),
            readers.EventsAsync(readers.Journal.CurrentEventsByTag(_tag)),
            readers.EventsAsync(readers.Journal.CurrentAllEvents(Offset.FromEnd(2))),
            readers.EventsAsync(readers.Journal.CurrentEventsByTag(_tag, Offset.FromEnd(2))));
        Assert.All(found, events => Assert.Equal(["first", "last"], events));
        Assert.Equal(["last"], await readers.EventsAsync(readers.Journal.CurrentEventsByPersistenceId(deleted.Id, 0, long.MaxValue)));
    }

    [Fact]
    public async Task Adapters_must_tag_split_and_drop_events()
    {
        using Readers readers = new(cluster[OnClient]);
        Offset start = await readers.EndAsync();
        await new Incarnation(cluster[OnVoter]).WriteAsync(new Basket("fig", "nut"), new Basket(), "plain", new Basket("egg"));

        Assert.Equal(["fig v2", "nut v2", "egg v2"], await readers.EventsAsync(readers.Journal.CurrentEventsByTag("basket", start)));
    }

    [Fact]
    public async Task An_unreadable_event_must_fail_the_query_after_those_before_it_and_name_the_offset_to_skip()
    {
        using Readers readers = new(cluster[OnClient]);
        await new Incarnation(cluster[OnVoter]).WriteAsync(Tag("one"), Tag("two"), Tag(Coin.Unreadable), Tag("four"));
        Reader<EventEnvelope> live = readers.Start(readers.Journal.EventsByTag(_tag));

        long offset = ((Sequence)(await live.TakeAsync(2))[1].Offset).Value + 1;
        Exception failure = await Assert.ThrowsAsync<RaftActorsException>(live.NextAsync);

        Assert.Contains($"at offset {offset}, cannot be read: No coin.", failure.Message, StringComparison.Ordinal);
        Assert.Equal(["four"], await readers.EventsAsync(readers.Journal.CurrentEventsByTag(_tag, Offset.Sequence(offset))));
    }

    [Fact]
    public async Task An_offset_of_another_kind_or_another_journal_must_be_refused()
    {
        using Readers readers = new(cluster[OnClient]);

        Assert.Throws<ArgumentException>(() => readers.Journal.AllEvents(Offset.TimeBasedUuid(Guid.NewGuid())));
        Exception ahead = await Assert.ThrowsAsync<RaftActorsException>(
            () => readers.AllAsync(readers.Journal.AllEvents(Offset.Sequence(1L << 50))));
        Assert.Contains("is from another journal", ahead.Message, StringComparison.Ordinal);
    }

    private static string Describe(EventEnvelope envelope) => $"{envelope} {string.Join(',', envelope.Tags)}";

    private object Tag(object value) => new Tagged(value, [_tag]);
}
