using System.Collections.Immutable;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>Talks to the plugins as one incarnation of a persistent actor does. A failure is thrown.</summary>
internal sealed class Incarnation(ActorSystem system, string? id = null, string journal = "", string snapshotStore = "")
{
    public string Id { get; } = id ?? JournalCluster.NewId();

    public string Writer { get; } = Guid.NewGuid().ToString();

    /// <summary>The last number that it has used or recovered.</summary>
    public long Last { get; set; }

    private PersistenceExtension Plugins => Akka.Persistence.Persistence.Instance.Apply(system);

    /// <summary>One atomic write, which must not be rejected.</summary>
    public async Task WriteAsync(params object[] events) => Assert.Null(Assert.Single(await WriteBatchAsync([events])));

    /// <summary>Returns the reason for each atomic write that is rejected, and null for the others.</summary>
    public async Task<Exception?[]> WriteBatchAsync(object[][] batch)
    {
        AtomicWrite[] writes = [.. batch.Select(events => new AtomicWrite(ImmutableList.CreateRange<IPersistentRepresentation>(
            events.Select(e => new Persistent(e, ++Last, Id, writerGuid: Writer)))))];
        int count = 1 + batch.Sum(events => events.Length);
        List<object> replies = await CallAsync(self => new WriteMessages(writes, self, 1), all => all.Count == count);
        if (replies[0] is WriteMessagesFailed failed)
        {
            throw failed.Cause;
        }

        Dictionary<long, Exception> rejected =
            replies.OfType<WriteMessageRejected>().ToDictionary(r => r.Persistent.SequenceNr, r => r.Cause);
        return [.. writes.Select(write => rejected.GetValueOrDefault(write.LowestSequenceNr))];
    }

    public async Task<IPersistentRepresentation[]> ReplayAsync(long from = 1, long to = long.MaxValue, long max = long.MaxValue)
    {
        List<object> replies = await CallAsync(self => new ReplayMessages(from, to, max, Id, self), all => all[^1] is not ReplayedMessage);
        Last = replies[^1] is ReplayMessagesFailure failure ? throw failure.Cause : ((RecoverySuccess)replies[^1]).HighestSequenceNr;
        return [.. replies.OfType<ReplayedMessage>().Select(replayed => replayed.Persistent)];
    }

    public async Task<object[]> RecoverAsync() => [.. (await ReplayAsync()).Select(persistent => persistent.Payload)];

    public async Task DeleteAsync(long to) =>
        Assert.IsType<DeleteMessagesSuccess>((await CallAsync(self => new DeleteMessagesTo(Id, to, self), _ => true))[0]);

    public async Task<SnapshotMetadata> SaveAsync(long number, object snapshot, DateTime? time = null) =>
        (await AskStoreAsync<SaveSnapshotSuccess>(new SaveSnapshot(new(Id, number, time ?? DateTime.UtcNow), snapshot))).Metadata;

    public async Task<SelectedSnapshot?> LoadAsync(SnapshotSelectionCriteria? criteria = null) =>
        (await AskStoreAsync<LoadSnapshotResult>(new LoadSnapshot(Id, criteria ?? SnapshotSelectionCriteria.Latest, long.MaxValue)))
        .Snapshot;

    public async Task<T> AskStoreAsync<T>(object request) => await Plugins.SnapshotStoreFor(snapshotStore).Ask(request, Poll.Limit) switch
    {
        SaveSnapshotFailure failure => throw failure.Cause,
        LoadSnapshotFailed failure => throw failure.Cause,
        var reply => Assert.IsType<T>(reply),
    };

    private async Task<List<object>> CallAsync(Func<IActorRef, object> request, Func<List<object>, bool> isComplete)
    {
        Channel<object> inbox = Channel.CreateUnbounded<object>();
        IActorRef self = system.ActorOf(Props.Create(() => new Collector(inbox.Writer)));
        using CancellationTokenSource limit = new(Poll.Limit);
        Plugins.JournalFor(journal).Tell(request(self));
        List<object> replies = [];
        do
        {
            replies.Add(await inbox.Reader.ReadAsync(limit.Token));
        }
        while (!isComplete(replies));
        system.Stop(self);
        return replies;
    }

    private sealed class Collector(ChannelWriter<object> inbox) : UntypedActor
    {
        protected override void OnReceive(object message) => inbox.TryWrite(message);
    }
}
