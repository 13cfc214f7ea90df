using System.Globalization;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using RaftActors.Persistence.Format;
using RaftActors.Persistence.Tests.Queries;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>What is within the limits is stored, and a refusal names the limit.</summary>
[Trait("Tier", "Quick")]
[Collection(Name)]
public sealed class LimitsSpec(JournalCluster cluster)
{
    [Fact]
    public async Task An_event_and_a_snapshot_at_all_limits_at_once_must_pass_the_smallest_frame()
    {
        using Readers readers = new(cluster[SmallFrames]);
        Incarnation actor = new(cluster[SmallFrames], $"{Guid.NewGuid():N}".PadRight(Limits.Id, 'i'));
        string tag = $"{Guid.NewGuid():N}".PadRight(Limits.Metadata - 50, 't');
        Reader<EventEnvelope> live = readers.Start(readers.Journal.EventsByTag(tag));

        await actor.WriteAsync(new Tagged(Bytes(Limits.Inline), [tag]), new Tagged(Bytes(Limits.Inline), [tag]));
        await actor.SaveAsync(2, new Coin(new string('m', Limits.Metadata)));

        Assert.Equal([actor.Id, actor.Id], (await live.TakeAsync(2)).Select(envelope => envelope.PersistenceId));
        Assert.Equal(2, (await actor.RecoverAsync()).Length);
        Assert.NotNull(await actor.LoadAsync());
    }

    [Fact]
    public async Task A_write_beyond_a_limit_must_be_rejected_and_the_next_one_stored()
    {
        Incarnation actor = new(cluster[OnClient]);
        byte[] half = GC.AllocateUninitializedArray<byte>(Limits.AtomicWrite / 2);
        Tagged manyTags = new("event", Enumerable.Range(0, 1000).Select(i => $"{i}"));

        Exception?[] rejections = await actor.WriteBatchAsync(
        [
            [new Tagged("event", [new string('t', Limits.Metadata)])],
            [new Coin(new string('m', Limits.Metadata))],
            [half, half, "too much"],
            [.. Enumerable.Repeat("event", Limits.EventsInAtomicWrite + 1)],
            [new Tagged("event", ["half a pair \ud800"])],
            [.. Enumerable.Repeat(manyTags, (Limits.TagsInAtomicWrite / 1000) + 1)],
            ["stored"],
        ]);

        ExpectLimit(Limits.Metadata, rejections[0]);
        ExpectLimit(Limits.Metadata, rejections[1]);
        ExpectLimit(Limits.AtomicWrite, rejections[2]);
        ExpectLimit(Limits.EventsInAtomicWrite, rejections[3]);
        Assert.Contains("A tag must be valid Unicode", rejections[4]?.Message, StringComparison.Ordinal);
        ExpectLimit(Limits.TagsInAtomicWrite, rejections[5]);
        Assert.Equal(["stored"], await actor.RecoverAsync());
    }

    [Fact]
    public async Task A_snapshot_beyond_a_limit_must_fail()
    {
        Incarnation actor = new(cluster[OnClient]);
        byte[] untouched = GC.AllocateUninitializedArray<byte>(Limits.Snapshot + 1);

        ExpectLimit(Limits.Metadata, await Record.ExceptionAsync(() => actor.SaveAsync(1, new Coin(new string('m', Limits.Metadata + 1)))));
        ExpectLimit(Limits.Snapshot, await Record.ExceptionAsync(() => actor.SaveAsync(1, untouched)));
    }

    [Fact]
    public async Task An_id_that_is_too_long_or_not_Unicode_must_be_refused_everywhere()
    {
        using Readers readers = new(cluster[OnClient]);
        Incarnation actor = new(cluster[OnClient], new string('ü', (Limits.Id / 2) + 1));

        ExpectLimit(Limits.Id, await Record.ExceptionAsync(actor.RecoverAsync));
        ExpectLimit(Limits.Id, await Record.ExceptionAsync(() => actor.WriteAsync("event")));
        ExpectLimit(Limits.Id, await Record.ExceptionAsync(() => actor.LoadAsync()));
        ExpectLimit(Limits.Id, await Record.ExceptionAsync(() => actor.SaveAsync(1, "state")));
        ExpectLimit(Limits.Id, Record.Exception(() => readers.Journal.EventsByPersistenceId(actor.Id, 0, 1)));
        ExpectLimit(Limits.Metadata, Record.Exception(() => readers.Journal.EventsByTag(new string('t', Limits.Metadata + 1))));
        Exception broken = await Assert.ThrowsAsync<RaftActorsException>(new Incarnation(cluster[OnClient], "\ud800").RecoverAsync);
        Assert.Contains("must be valid Unicode", broken.Message, StringComparison.Ordinal);
    }

    private static void ExpectLimit(int limit, Exception? refusal) => Assert.Contains(
        string.Create(CultureInfo.InvariantCulture, $"at most {limit:N0} "),
        Assert.IsType<RaftActorsException>(refusal).Message,
        StringComparison.Ordinal);
}
