using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Tests.Shared;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;

namespace RaftActors.Persistence.Tests.Queries;

/// <summary>Live queries skip nothing, and what they cost.</summary>
[Collection(Name)]
public sealed class LiveQuerySpec(JournalCluster cluster)
{
    private readonly string _tag = $"tag {Guid.NewGuid()}";

    [Fact]
    public async Task With_writers_on_all_nodes_every_reader_must_see_each_event_once_and_in_the_same_order()
    {
        const int Writes = 25;
        using Readers onVoter = new(cluster[OnVoter]), onClient = new(cluster[SmallFrames]);
        Offset start = await onVoter.EndAsync();
        Incarnation[] actors = [.. cluster.All.SelectMany(system => Enumerable.Range(0, 4).Select(_ => new Incarnation(system)))];
        int total = actors.Length * Writes * 2;
        Task<EventEnvelope[][]> seen = Task.WhenAll(new[] { onVoter, onClient }.SelectMany(readers => new[]
        {
            readers.AllAsync(readers.Journal.EventsByTag(_tag).Take(total)),
            readers.AllAsync(readers.Journal.AllEvents(start).Take(total)),
            ResumeAgainAndAgainAsync(readers),
        }));

        await Task.WhenAll(actors.Select(async actor =>
        {
            for (int i = 0; i < Writes; i++)
            {
                await actor.WriteAsync(new Tagged("first", [_tag]), new Tagged("second", [_tag]));
            }
        }));

        EventEnvelope[] all = await onVoter.AllAsync(onVoter.Journal.CurrentAllEvents(start));
        Assert.All(await seen, envelopes => Assert.Equal(all.Select(e => e.ToString()), envelopes.Select(e => e.ToString())));
        Assert.All(all.Chunk(2), atomic => Assert.Equal(atomic[0].PersistenceId, atomic[1].PersistenceId));
        Assert.All(actors, actor => Assert.Equal(
            Enumerable.Range(1, Writes * 2), all.Where(e => e.PersistenceId == actor.Id).Select(e => (int)e.SequenceNr)));

        async Task<EventEnvelope[]> ResumeAgainAndAgainAsync(Readers readers)
        {
            List<EventEnvelope> read = [];
            while (read.Count < total)
            {
                Offset after = read is [.., var last] ? last.Offset : start;
                read.AddRange(await readers.AllAsync(readers.Journal.EventsByTag(_tag, after).Take(25)));
            }

            return [.. read];
        }
    }

    [Fact]
    public async Task A_reader_that_has_stalled_must_request_nothing_and_then_miss_nothing()
    {
        using Readers readers = new(cluster[OnClient]);
        Incarnation actor = new(cluster[OnClient]);
        Reader<EventEnvelope> slow = readers.Start(readers.Journal.EventsByTag(_tag));
        await actor.WriteAsync([.. Enumerable.Repeat(new Tagged("event", [_tag]), 10)]);
        await slow.NextAsync();

        // The shared wait runs until it finds that nobody waits, and the queries of an earlier test may still be ending.
        await Poll.UntilAsync(
            async () =>
            {
                long before = readers.Requests;
                for (int i = 0; i < 20; i++)
                {
                    await actor.WriteAsync(new Tagged("event", [_tag]));
                }

                return readers.Requests == before;
            },
            what: "writes cause no request");

        int rest = (int)actor.Last - 1;
        Assert.Equal(Enumerable.Range(2, rest), (await slow.TakeAsync(rest)).Select(envelope => (int)envelope.SequenceNr));
    }

    [Theory]
    [InlineData(OnVoter)]
    [InlineData(OnClient)]
    public async Task Thousands_of_queries_must_not_poll_and_not_be_woken_by_the_events_of_others(string node)
    {
        const int Queries = 2000;
        const int Writes = 50;
        using Readers readers = new(cluster[node]);
        string[] ids = [.. Enumerable.Range(0, Queries).Select(_ => NewId())];
        long before = readers.Requests;
        Reader<EventEnvelope>[] live = [.. ids.Select(id => readers.Start(readers.Journal.EventsByPersistenceId(id, 0, long.MaxValue)))];
        await Poll.UntilAsync(() => readers.Requests >= before + Queries);
        await WriteAndExpectAsync(0);

        await Poll.UntilAsync(
            async () =>
            {
                before = readers.Requests;
                await Task.Delay(TimeSpan.FromSeconds(1.1));
                return readers.Requests == before;
            },
            what: "a second passes without a request");
        Incarnation other = new(cluster[node]);
        for (int i = 0; i < Writes; i++)
        {
            await other.WriteAsync("for nobody");
        }

        await WriteAndExpectAsync(Queries - 1);
        Assert.InRange(readers.Requests - before, 1, Queries / 2);

        async Task WriteAndExpectAsync(int query)
        {
            await new Incarnation(cluster.All[0], ids[query]).WriteAsync("for one");
            Assert.Equal("for one", (await live[query].NextAsync()).Event);
        }
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task More_readers_at_once_than_the_client_has_room_for_must_not_fail_a_write(bool ofLargeEvents)
    {
        ActorSystem system = cluster[OnClient];
        int count = new StreamClientOptions { Stream = default, Members = [] }.MaxOpen + 2000;
        using CancellationTokenSource over = new();
        Incarnation actor = new(system);

        Task[] reads = [.. Enumerable.Range(0, count).Select(async i =>
        {
            JournalClient client = RaftPersistence.Get(system).Client;
            if (ofLargeEvents)
            {
                await client.Blobs.LoadAsync(new(Blob: 1, Length: 1, []), i % 2 == 0, over.Token);
                return;
            }

            await foreach (object _ in client.Pages.EventsOf($"idle {i}", 1, 1, i % 2 == 0, over.Token))
            {
                return;
            }
        })];
        await actor.WriteAsync("not refused");

        await over.CancelAsync();
        await Task.WhenAll(reads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Empty(reads.Select(read => read.Exception?.InnerException?.Message).OfType<string>().Distinct());
    }
}
