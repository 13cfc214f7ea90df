using Akka;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Queries;

/// <summary>The queries of one test on one node. They end with it.</summary>
internal sealed class Readers(ActorSystem system) : IDisposable
{
    private readonly ActorMaterializer _materializer = ActorMaterializer.Create(system);

    public RaftReadJournal Journal { get; } = system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);

    /// <summary>The requests of all readers of the node so far.</summary>
    public long Requests => RaftPersistence.Get(system).Client.Pages.Requests;

    public Reader<T> Start<T>(Source<T, NotUsed> query) => query
        .WatchTermination(Keep.Right)
        .ToMaterialized(Sink.Queue<T>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), (ended, queue) => new Reader<T>(queue, ended))
        .Run(_materializer);

    public async Task<T[]> AllAsync<T>(Source<T, NotUsed> query) =>
        [.. await query.RunWith(Sink.Seq<T>(), _materializer).WaitAsync(Poll.Limit)];

    public Task<object[]> EventsAsync(Source<EventEnvelope, NotUsed> query) => AllAsync(query.Select(envelope => envelope.Event));

    /// <summary>The offset after which only later events follow.</summary>
    public async Task<Offset> EndAsync() =>
        Offset.Sequence((await RaftPersistence.Get(system).Client.ReadStatusAsync(CancellationToken.None)).Head);

    public void Dispose() => _materializer.Dispose();
}
