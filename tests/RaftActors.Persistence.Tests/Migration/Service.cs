using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Migration;

/// <summary>The application that moves. It does the same on either journal.</summary>
internal sealed class Service(ActorSystem system, IReadJournal queries)
{
    public static Service OnRaft(ActorSystem system) => new(system, system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier));

    public static Service OnSql(ActorSystem system) => new(system, system.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier));

    public Task StopAsync() => system.Terminate();

    /// <summary>Returns the number of the last entry.</summary>
    public Task<long> WriteAsync(string id, params string[] entries) => AskAsync<long>(id, entries);

    /// <summary>Saves a snapshot and deletes all events.</summary>
    public Task<long> CompactAsync(string id) => AskAsync<long>(id, new Diary.Compact());

    public Task<string[]> RecoverAsync(string id) => AskAsync<string[]>(id, new Diary.Read());

    /// <summary>With their offsets, numbers, timestamps and tags.</summary>
    public async Task<string[]> AllEventsAsync() =>
    [
        .. from e in await RunAsync(((ICurrentAllEventsQuery)queries).CurrentAllEvents(Offset.NoOffset()))
           select $"{OffsetOf(e)} {e.PersistenceId} {e.SequenceNr} {e.Timestamp} [{string.Join(' ', e.Tags.Order())}] {HashOf(e.Event)}",
    ];

    public async Task<bool> HasEventsAsync() =>
        await RunAsync(((ICurrentAllEventsQuery)queries).CurrentAllEvents(Offset.NoOffset()).Take(1)) is [_];

    public async Task<(long Offset, string Entry)[]> GreenAsync(long after) =>
    [
        .. (await RunAsync(((ICurrentEventsByTagQuery)queries).CurrentEventsByTag("green", Offset.Sequence(after))))
            .Select(e => (OffsetOf(e), (string)e.Event)),
    ];

    /// <summary>The number, timestamp and contents of the latest snapshot up to a number.</summary>
    public async Task<string?> SnapshotAsync(string id, long upTo = long.MaxValue) =>
        (await SnapshotStore.Ask<LoadSnapshotResult>(new LoadSnapshot(id, SnapshotSelectionCriteria.Latest, upTo), Poll.Limit)).Snapshot
            is { Metadata: var metadata, Snapshot: var state }
            ? $"{metadata.SequenceNr} {metadata.Timestamp.Ticks} {HashOf(string.Concat((string[])state))}"
            : null;

    public Task DeleteSnapshotsAsync(string id, long upTo) =>
        SnapshotStore.Ask<DeleteSnapshotsSuccess>(new DeleteSnapshots(id, new SnapshotSelectionCriteria(upTo)), Poll.Limit);

    /// <summary>The cause if an actor cannot recover.</summary>
    public async Task<string> RecoveryFailureAsync(string id)
    {
        using Inbox inbox = Inbox.Create(system);
        Plugins.JournalFor("").Tell(new ReplayMessages(1, long.MaxValue, 1, id, inbox.Receiver));
        return Assert.IsType<ReplayMessagesFailure>(await inbox.ReceiveAsync(Poll.Limit)).Cause.ToString();
    }

    private PersistenceExtension Plugins => Akka.Persistence.Persistence.Instance.Apply(system);

    private IActorRef SnapshotStore => Plugins.SnapshotStoreFor("");

    private static long OffsetOf(EventEnvelope envelope) => ((Sequence)envelope.Offset).Value;

    private static string HashOf(object text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes((string)text)));

    private async Task<EventEnvelope[]> RunAsync(Source<EventEnvelope, Akka.NotUsed> query) =>
        [.. await query.RunWith(Sink.Seq<EventEnvelope>(), system.Materializer()).WaitAsync(Poll.Limit)];

    private async Task<T> AskAsync<T>(string id, object message)
    {
        IActorRef diary = Diary.Start(system, id);
        T answer = await diary.Ask<T>(message, Poll.Limit);
        await diary.GracefulStop(Poll.Limit);
        return answer;
    }

    internal sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) =>
            ((string)evt).StartsWith("green", StringComparison.Ordinal) ? new Tagged(evt, ["green", "färg"]) : evt;
    }
}
