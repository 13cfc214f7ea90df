using Akka.Actor;
using Akka.Persistence;
using Akka.TestKit;
using RaftActors.Journal.Wal;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>Journals return all their events with many writers, with large atomic writes, and while they are written.</summary>
public sealed class JournalUnderLoadSpec : IDisposable
{
    private const int Writers = 64;
    private const int Batch = 1000;

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Reopened_log_must_have_the_events_of_all_writers()
    {
        WalSettings settings = new() { Directory = _folder.Log };
        await using (WriteAheadLog log = await TestFolder.OpenAsync(settings))
        {
            await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
            {
                for (int n = 1; n <= 50; n++)
                {
                    await TestFolder.WriteAsync(log, $"id-{writer}", n);
                }
            }));
            for (int last = 50; last < 50 * Batch; last += Batch)
            {
                await TestFolder.WriteAllAsync(log, "id-0", last + 1, last + Batch);
            }
        }

        await using WriteAheadLog reopened = await TestFolder.OpenAsync(settings);
        for (int writer = 0; writer < Writers; writer++)
        {
            IEnumerable<long> expected = TestFolder.Numbers(1, writer == 0 ? 50 + (50 * Batch) : 50);
            Assert.Equal(expected, (await TestFolder.ReadAsync(reopened, $"id-{writer}")).Select(e => e.Number));
        }
    }

    [Fact]
    public async Task Persistent_actors_must_recover_all_their_events()
    {
        using ActorSystem system = ActorSystem.Create("load", Plugins.Config(_folder.Path));

        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            int events = writer == 0 ? Batch : 1;
            Props props = Props.Create(() => new Writer($"id-{writer}"));
            IActorRef first = system.ActorOf(props);
            for (int write = 0; write < 20; write++)
            {
                first.Tell(events);
            }

            Assert.Equal(20 * events, await first.Ask<int>("count", Poll.Limit));
            await first.GracefulStop(Poll.Limit);
            Assert.Equal(20 * events, await system.ActorOf(props).Ask<int>("count", Poll.Limit));
        }));

        await system.Terminate();
    }

    [Fact]
    public async Task Streams_must_read_from_SQLite_beside_a_busy_writer()
    {
        await using OneNode node = await OneNode.StartAsync(
            Sqlite.SqliteSpec.PluginsOf(Path.Combine(_folder.Path, "journal.db"), Path.Combine(_folder.Path, "snapshots")));
        for (int i = 0; i < 60; i++)
        {
            Assert.IsType<ProposalCommitted>(await node.WriteAsync());
        }

        Task writing = Task.Run(async () =>
        {
            for (int i = 0; i < 200; i++)
            {
                await node.WriteAsync();
            }
        });
        TestProbe probe = new Akka.TestKit.Xunit2.TestKit(node.System).CreateTestProbe();
        IActorRef journal = Akka.Persistence.Persistence.Instance.Apply(node.System).JournalFor("akka.persistence.journal.sql-of-streams");
        do
        {
            journal.Tell(new ReplayMessages(5, 54, 50, "raft-stream-1-node-1", probe.Ref));
            Assert.All(probe.ReceiveN(50, Poll.Limit), message => Assert.IsType<ReplayedMessage>(message));
            await probe.ExpectMsgAsync<RecoverySuccess>(Poll.Limit);
        }
        while (!writing.IsCompleted);

        await writing;
    }

    private sealed class Writer : ReceivePersistentActor
    {
        private int _events;

        public Writer(string id)
        {
            PersistenceId = id;
            Recover<byte[]>(_ => _events++);
            Command<int>(events => PersistAll(Enumerable.Repeat(new byte[128], events), _ => _events++));
            Command<string>(_ => Sender.Tell(_events));
        }

        public override string PersistenceId { get; }
    }
}
