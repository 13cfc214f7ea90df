using System.Text;
using Akka.Actor;
using Akka.Persistence;
using RaftActors.Journal.Wal;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>A disk that is really full: the log and the snapshot store refuse and go on to serve what they have, a stream says why it takes nothing, and all go on when there is room again.</summary>
public sealed class FullDiskSpec
{
    [SmallDiskFact]
    public async Task The_log_must_refuse_writes_serve_reads_and_go_on_when_there_is_room()
    {
        using SmallDisk disk = new(2048);
        WalSettings settings = new()
        {
            Directory = Path.Combine(disk.Path, "wal"),
            SegmentSize = WalSettings.SmallestSegment,
            IdleMark = TimeSpan.Zero,
            LockTimeout = TimeSpan.Zero,
            SpareSegments = 0,
        };
        long acknowledged = 0;
        await using (WriteAheadLog log = await TestFolder.OpenAsync(settings))
        {
            disk.Fill();
            JournalFullException full = await FillAsync();
            Assert.Contains("disk is full", full.Message, StringComparison.Ordinal);
            Assert.Equal(acknowledged, (await TestFolder.ReadAsync(log, "a")).Count);
            await Assert.ThrowsAsync<JournalFullException>(() => TestFolder.WriteAsync(log, "a", acknowledged + 1, 1000));

            // Deletions go through: they are what makes room.
            await log.DeleteAsync("a", 1);
            disk.Free();
            await TestFolder.WriteAsync(log, "a", ++acknowledged, 1000);

            // And once more, now that the file system itself refuses the next segment.
            full = await FillAsync();
            Assert.Contains("disk is full", full.Message, StringComparison.Ordinal);
            Assert.Equal(acknowledged - 1, (await TestFolder.ReadAsync(log, "a")).Count);

            async Task<JournalFullException> FillAsync()
            {
                while (true)
                {
                    try
                    {
                        await TestFolder.WriteAsync(log, "a", acknowledged + 1, 1000);
                        acknowledged++;
                    }
                    catch (JournalFullException e)
                    {
                        return e;
                    }
                }
            }
        }

        // On a disk that is still full the log opens, and has everything.
        Assert.Null(JournalTool.Verify(settings.Directory).TornTail);
        await using WriteAheadLog again = await TestFolder.OpenAsync(settings);
        Assert.Equal(TestFolder.Numbers(2, acknowledged), (await TestFolder.ReadAsync(again, "a")).Select(e => e.Number));
    }

    [SmallDiskFact]
    public async Task The_snapshot_store_must_refuse_keep_what_it_has_and_go_on_when_there_is_room()
    {
        using SmallDisk disk = new(1024);
        ActorSystem system = ActorSystem.Create("full", Plugins.Config(disk.Path));
        try
        {
            IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(RaftJournal.SnapshotStorePluginId);
            Assert.IsType<SaveSnapshotSuccess>(await SaveAsync(1));
            disk.Fill();
            SaveSnapshotFailure refused = Assert.IsType<SaveSnapshotFailure>(await SaveAsync(2));
            Assert.Contains("No space", refused.Cause.ToString(), StringComparison.OrdinalIgnoreCase);
            Assert.Equal(1, await LoadAsync());

            disk.Free();
            Assert.IsType<SaveSnapshotSuccess>(await SaveAsync(3));
            Assert.Equal(3, await LoadAsync());
            Assert.Equal(2, Directory.GetFiles(Path.Combine(disk.Path, "snapshots"), "*", SearchOption.AllDirectories).Length);

            Task<object> SaveAsync(long number) =>
                store.Ask<object>(new SaveSnapshot(new SnapshotMetadata("a", number, DateTime.UtcNow), new string((char)('a' + number), 100_000)), TimeSpan.FromSeconds(30));

            async Task<long> LoadAsync() =>
                (await store.Ask<LoadSnapshotResult>(new LoadSnapshot("a", SnapshotSelectionCriteria.Latest, long.MaxValue), TimeSpan.FromSeconds(30))).Snapshot.Metadata.SequenceNr;
        }
        finally
        {
            await system.Terminate();
        }
    }

    [SmallDiskFact]
    public async Task A_stream_must_say_so_let_the_others_go_on_and_come_back_by_itself()
    {
        using SmallDisk disk = new(3072);
        using TestFolder folder = new();
        await using ThreeNodes nodes = new(node => Plugins.Config(node == 1 ? disk.Path : Path.Combine(folder.Path, $"{node}")))
        {
            // Without the checks ahead, as under a quota that the free space does not show.
            Settings = "raft-actors { min-free-disk-space = 0, journal.wal.spare-segments = 0, stream-defaults.restart-backoff-max = 1s }",
        };
        SeenTexts[] machines = new SeenTexts[3];
        HashSet<string> acknowledged = [];
        int number = 0;
        await WriteAsync(await StartAsync(), 20);
        RaftStream small = nodes.Streams[0];
        disk.Fill();

        // Anyone who leads: what the full member must write down soon does not fit, and it says so.
        await Poll.UntilAsync(
            async () =>
            {
                await WriteAsync(await LeaderAsync(), 20);
                return await small.ProposeAsync(Encoding.UTF8.GetBytes("too much"), new ProposeOptions { Forward = false });
            },
            answer => answer is ProposalRefused { Code: RefusalCode.StreamFailed } refused
                && refused.Reason.Contains("disk is full", StringComparison.Ordinal));

        Assert.True(await small.ReadBarrierAsync() is ReadCompleted or ReadFailed { CanRetry: true });

        // The other two are a quorum: writes and reads go on.
        RaftStream leader = await LeaderAsync();
        Assert.NotSame(small, leader);
        await WriteAsync(leader, 20);
        Assert.IsType<ReadCompleted>(await leader.ReadBarrierAsync());

        disk.Free();
        await Poll.UntilAsync(async () => await small.GetStatusAsync() is { Health: StreamHealth.Healthy } status
            && status.AppliedIndex >= (await (await LeaderAsync()).GetStatusAsync()).CommitIndex);
        await WriteAsync(await LeaderAsync(), 20);
        Assert.IsType<ReadCompleted>(await small.ReadBarrierAsync());

        await nodes.StopAllAsync();
        await StartAsync();
        foreach (RaftStream stream in nodes.Streams)
        {
            Assert.IsType<ReadCompleted>(await stream.ReadBarrierAsync());
        }

        Assert.All(machines, machine => Assert.Subset(machine.Seen, acknowledged));

        Task<RaftStream> StartAsync() => nodes.StartAsync(node => machines[node - 1] = new SeenTexts());

        Task<RaftStream> LeaderAsync() => Elections.LeaderAsync(nodes.Streams, status => status.Health == StreamHealth.Healthy);

        async Task WriteAsync(RaftStream stream, int count)
        {
            string[] texts = [.. Enumerable.Range(0, count).Select(_ => $"{number++}:".PadRight(2000, 'x'))];
            ProposalAnswer[] answers = await Task.WhenAll(texts.Select(t => stream.ProposeAsync(Encoding.UTF8.GetBytes(t))));
            acknowledged.UnionWith(texts.Where((_, i) => answers[i] is ProposalCommitted));
        }
    }

    private sealed class SeenTexts : IStateMachine
    {
        public HashSet<string> Seen { get; } = [];

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                lock (Seen)
                {
                    Seen.Add(Encoding.UTF8.GetString(entry.Data.Span));
                }
            }
        }
    }
}
