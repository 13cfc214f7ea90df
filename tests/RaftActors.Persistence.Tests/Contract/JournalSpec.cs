using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Persistence.Format;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>The journal's contract in a cluster. <c>JournalContractSpec</c> has the basics, which every journal shares.</summary>
[Trait("Tier", "Quick")]
[Collection(Name)]
public sealed class JournalSpec(JournalCluster cluster)
{
    public static TheoryData<string> Nodes => JournalCluster.Nodes;

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task A_replay_of_many_pages_must_keep_to_its_bounds_on_another_node(string node)
    {
        Incarnation writer = new(cluster.All[0]);
        await writer.WriteBatchAsync([.. Enumerable.Range(1, 1000).Select(n => new object[] { $"{n}".PadRight(400) })]);
        Incarnation reader = new(cluster[node], writer.Id);

        await ExpectAsync(1, 1000, reader.ReplayAsync(from: 0));
        await ExpectAsync(333, 444, reader.ReplayAsync(333, 776));
        await ExpectAsync(2, 700, reader.ReplayAsync(2, 999, max: 700));
        await ExpectAsync(1, 0, reader.ReplayAsync(max: 0));
        await ExpectAsync(1, 0, reader.ReplayAsync(from: 1001));

        async Task ExpectAsync(int first, int count, Task<IPersistentRepresentation[]> replay)
        {
            Assert.Equal(
                Enumerable.Range(first, count).Select(n => ((long)n, $"{n}".PadRight(400))),
                (await replay).Select(e => (e.SequenceNr, (string)e.Payload)));
            Assert.Equal(1000, reader.Last);
        }
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task A_rejection_must_take_its_whole_atomic_write_and_nothing_else_and_leave_a_gap(string node)
    {
        Incarnation actor = new(cluster[node]);

        Exception?[] rejections = await actor.WriteBatchAsync([["one"], ["two", Coin.Unwritable, "four"], ["five"], [Coin.Unwritable]]);
        await actor.WriteAsync("seven");

        Assert.Equal([null, "No bytes.", null, "No bytes."], rejections.Select(rejection => rejection?.Message));
        Assert.Equal([1, 5, 7], (await actor.ReplayAsync()).Select(e => e.SequenceNr));
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task The_highest_number_must_survive_any_deletion_and_never_be_raised_by_one(string node)
    {
        Incarnation actor = new(cluster[node]);
        await actor.DeleteAsync(long.MaxValue);
        await actor.DeleteAsync(10);
        await actor.WriteAsync("a", "b", "c");
        await actor.DeleteAsync(2);
        await actor.DeleteAsync(1);
        Assert.Equal(["c"], await actor.RecoverAsync());

        await actor.DeleteAsync(1000);
        await actor.DeleteAsync(long.MaxValue);
        Incarnation next = new(cluster.All[0], actor.Id);
        Assert.Empty(await next.RecoverAsync());
        Assert.Equal(3, next.Last);
        await next.WriteAsync("d");
        Assert.Equal(["d"], await actor.RecoverAsync());
    }

    [Fact]
    public async Task An_actor_must_be_able_to_continue_after_a_snapshot_that_is_ahead_of_its_events()
    {
        Incarnation actor = new(cluster[OnClient]) { Last = 500 };
        await actor.SaveAsync(500, "imported");
        await actor.WriteAsync("next");

        Assert.Equal(501, Assert.Single(await actor.ReplayAsync()).SequenceNr);
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task A_recovery_must_wait_for_the_unfinished_write_of_the_incarnation_before_it(string node)
    {
        Incarnation crashed = new(cluster[node]);
        Task write = crashed.WriteAsync(Bytes(500_000), "last");

        Assert.Equal(2, (await new Incarnation(cluster[node], crashed.Id).RecoverAsync()).Length);
        await write;
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task Own_serializers_manifests_actor_references_writer_and_time_must_come_back_on_another_node(string node)
    {
        IActorRef target = cluster[node].ActorOf(Props.Empty);
        Incarnation writer = new(cluster[node]);
        long before = DateTime.UtcNow.AddMinutes(-1).Ticks;
        await writer.WriteAsync(new Coin("EUR"), new Link(target), new Tagged("plain", ["tag"]), Array.Empty<byte>());

        IPersistentRepresentation[] events = await new Incarnation(cluster.All[0], writer.Id).ReplayAsync();

        Assert.Equal(new Coin("EUR"), events[0].Payload);
        Assert.Equal(AddressOf(cluster[node]), ((Link)events[1].Payload).Actor.Path.Address);
        Assert.Equal("plain", events[2].Payload);
        Assert.Empty((byte[])events[3].Payload);
        Assert.All(events, e => Assert.Equal((writer.Id, writer.Writer, ""), (e.PersistenceId, e.WriterGuid, e.Manifest)));
        Assert.All(events, e => Assert.InRange(e.Timestamp, before, DateTime.UtcNow.AddMinutes(1).Ticks));
    }

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task Adapters_must_get_their_manifest_and_may_split_and_drop_events(string node)
    {
        Incarnation actor = new(cluster[node]);
        await actor.WriteAsync(new Basket("fig", "nut"), new Basket(), "plain");

        Assert.Equal(["1 fig v2", "1 nut v2", "3 plain"], (await actor.ReplayAsync()).Select(e => $"{e.SequenceNr} {e.Payload}"));
    }

    [Fact]
    public async Task An_adapter_that_throws_must_fail_its_batch_and_store_none_of_it()
    {
        Incarnation actor = new(cluster[OnClient]);

        await Assert.ThrowsAsync<FormatException>(() => actor.WriteBatchAsync([["before"], [Basket.Unwritable]]));

        Assert.Empty(await actor.RecoverAsync());
    }

    [Fact]
    public async Task An_event_that_cannot_be_read_must_fail_the_recovery_with_its_reason()
    {
        (object, string)[] cases = [(Coin.Unreadable, "No coin."), (Basket.Unreadable, "No domain model.")];
        foreach ((object unreadable, string reason) in cases)
        {
            Incarnation actor = new(cluster[OnClient]);
            await actor.WriteAsync("before", unreadable, "after");

            Assert.Contains(reason, (await Assert.ThrowsAnyAsync<Exception>(actor.RecoverAsync)).Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(OnVoter)]
    [InlineData(SmallFrames)]
    public async Task Events_of_any_size_and_an_atomic_write_larger_than_an_entry_must_come_back(string node)
    {
        int[] sizes = [Limits.Inline, Limits.Inline + 1, Limits.Part, Limits.Part + 1, 32_000, 128_000, (4 << 20) + 1];
        byte[][] written = [.. sizes.Select(Bytes), .. Enumerable.Range(15_000, 300).Select(Bytes)];
        Incarnation actor = new(cluster[node]);
        await actor.WriteAsync([.. written]);

        object[] read = await actor.RecoverAsync();

        Assert.Equal(written.Length, read.Length);
        Assert.All(written, (bytes, i) => Assert.True(bytes.AsSpan().SequenceEqual((byte[])read[i]), $"event {i + 1} differs"));
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;
}
