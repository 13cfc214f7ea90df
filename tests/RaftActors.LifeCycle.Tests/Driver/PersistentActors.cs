using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Persistence;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Akka.Persistence on the service's own journal: incarnations of one actor that compete as in a split brain, and a projection by tag that
/// keeps its offset outside the service.
/// </summary>
internal sealed class PersistentActors(Cluster cluster)
{
    // Each check deletes all events but these.
    private const int Kept = 3;

    private readonly Incarnation?[] _writers = new Incarnation?[2];
    private List<long> _projected = [];
    private long _offset;
    private long _highestOffset;
    private int _history;

    /// <summary>Once the journal answers, the query must fail with this text.</summary>
    public static Task ExpectFailureAsync(Cluster cluster, string text, Func<RaftReadJournal, Source<EventEnvelope, NotUsed>> query) =>
        Cluster.RetryAsync("a query fails for another reason", async () =>
        {
            try
            {
                await RunAsync(cluster.AnyNode(), query);
            }
            catch (RaftActorsException e) when (e.Message.Contains(text, StringComparison.Ordinal))
            {
                return;
            }

            throw new ViolationException("a query passes over an error", text);
        });

    /// <summary>Through one of two incarnations, which may be on different nodes. The one that fails is replaced.</summary>
    public Task WriteAsync(long number)
    {
        int which = cluster.Random.Next(8) == 0 ? 1 : 0;
        Incarnation writer = _writers[which] is { IsAlive: true } alive ? alive : new Incarnation(cluster.AnyNode(), Account.Main);
        Account.Deposit deposit = new(number, new string('n', cluster.OneOf(0, 0, 0, 12_000)));
        return (_writers[which] = writer).DepositAsync(cluster.Model.ListOf(Account.Main), [deposit]);
    }

    /// <summary>A query has the events that were acknowledged before it, without a gap.</summary>
    public async Task QueryAsync()
    {
        (ServiceNode node, StreamModel model) = (cluster.AnyNode(), cluster.Model.ListOf(Account.Main));
        (long[] known, int least) = ([.. model.Verified.SkipLast(Kept)], model.MinCount);
        IEnumerable<EventEnvelope> events = await RunAsync(node, journal => cluster.OneOf(
            journal.CurrentEventsByPersistenceId(Account.Main, 0, long.MaxValue),
            journal.EventsByPersistenceId(Account.Main, 0, least),
            journal.CurrentEventsByTag(Account.Main),
            journal.CurrentEventsByTag(Account.Main, Offset.FromEnd(10_000)),
            journal.CurrentAllEvents().Where(IsOfMain),
            journal.CurrentAllEvents(Offset.FromEnd(10_000)).Where(IsOfMain),
            UntilLeast(journal.EventsByTag(Account.Main, Offset.FromEnd(10_000))),
            UntilLeast(journal.AllEvents().Where(IsOfMain))));
        model.VerifyPrefix([.. known, .. events.Where(e => e.SequenceNr > known.Length).Select(NumberOf)], least);
        IEnumerable<string> ids = await RunAsync(node, journal => cluster.OneOf(
            journal.CurrentPersistenceIds(), journal.PersistenceIds().TakeWhile(id => id != Account.Main, inclusive: true)));
        ThrowUnless(ids.Contains(Account.Main), "lost write", () => "an ID is not listed");

        static bool IsOfMain(EventEnvelope envelope) => envelope.PersistenceId == Account.Main;

        Source<EventEnvelope, NotUsed> UntilLeast(Source<EventEnvelope, NotUsed> live) =>
            live.TakeWhile(envelope => envelope.SequenceNr < least, inclusive: true);
    }

    /// <summary>While nobody else writes: recovers the actor, lets the projection catch up, and deletes most events.</summary>
    public Task CheckAsync(Func<long> nextNumber) => Cluster.RetryAsync("persistent actors do not recover", async () =>
    {
        await WriteAsync(nextNumber());
        StreamModel model = cluster.Model.ListOf(Account.Main);
        Incarnation fresh = new(cluster.AnyNode(), Account.Main);
        int least = model.MinCount;
        model.Verify(await fresh.AskAsync<long[]>(new Entries()), least);
        await ProjectAsync(model.Verified);
        await fresh.AskAsync<long>(new Account.Trim(Math.Max(0, model.Verified.Length - Kept)));
        fresh.Stop();
        await QueryAsync();
    });

    private static long NumberOf(EventEnvelope envelope) => ((Account.Deposit)envelope.Event).Number;

    /// <summary>Runs a query of the journal to its end.</summary>
    public static async Task<IImmutableList<T>> RunAsync<T>(ServiceNode node, Func<RaftReadJournal, Source<T, NotUsed>> query)
    {
        NodeProcess process = NodeProcess.Of(node);
        try
        {
            RaftReadJournal journal = process.System.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);
            Task<IImmutableList<T>> all = node.CallAsync(_ => query(journal).RunWith(Sink.Seq<T>(), process.System.Materializer()));

            // A live query waits through any outage, and an isolation may last until the callers have ended.
            return await (node.IsIsolated ? all.WaitAsync(Cluster.Patience / 3) : all);
        }
        catch (Exception e) when (process.IsEnding)
        {
            throw new RaftActorsException($"{node} has stopped: {e.Message}");
        }
        catch (AggregateException e) when (e.InnerException is AskTimeoutException && node.Machine!.WasFrozen)
        {
            throw new RaftActorsException($"Akka.Streams could not start the query while {node} was frozen.");
        }
    }

    private async Task ProjectAsync(long[] expected)
    {
        bool isNewHistory = _history != cluster.History;
        try
        {
            await ReadAsync(expected, isRebuild: false);
        }
        catch (RaftActorsException e) when (e.Message.Contains("Rebuild", StringComparison.Ordinal))
        {
            ThrowUnless(isNewHistory, "offset is not readable", () => e.Message);
            cluster.Trace.Note($"  the projection is rebuilt: {e.Message}");
            _offset = 0;
            await ReadAsync(expected, isRebuild: true);
        }

        ThrowUnless(_projected.SequenceEqual(expected), "projection differs", () => $"{_projected.Count} of {expected.Length} events");
        ThrowUnless(_offset > _highestOffset, "offset repeats", () => $"{_offset} after {_highestOffset}");
        (_highestOffset, _history) = (_offset, cluster.History);
    }

    private async Task ReadAsync(long[] expected, bool isRebuild)
    {
        ActorSystem system = cluster.AnyNode().Get<ActorSystem>();
        Task<IImmutableList<EventEnvelope>> reading = system
            .ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
            .EventsByTag(Account.Main, Offset.Sequence(_offset))
            .TakeWhile(envelope => envelope.SequenceNr < expected.Length, inclusive: true)
            .RunWith(Sink.Seq<EventEnvelope>(), system.Materializer());
        await Cluster.InTimeAsync(reading, "the projection");
        IImmutableList<EventEnvelope> events = await reading;

        // The deleted events come from the actor's state.
        _projected = isRebuild ? [.. expected.Take((int)events[0].SequenceNr - 1)] : _projected;
        _projected.AddRange(events.Select(NumberOf));
        _offset = ((Sequence)events[^1].Offset).Value;
    }
}
