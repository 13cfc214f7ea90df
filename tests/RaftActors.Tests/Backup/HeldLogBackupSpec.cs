using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Backup.BackupSite;

namespace RaftActors.Tests.Backup;

/// <summary>What a named reader holds is part of a backup.</summary>
public sealed class HeldLogBackupSpec
{
    [Fact]
    public async Task Held_commands_must_be_readable_after_a_restore_and_after_a_restore_of_that()
    {
        await using BackupSite site = new();
        ActorSystem system = site.Node(1);
        RaftStream<int, int> stream = await StartAsync(system);
        await stream.HoldLogAsync("outbox", LogIndex.Zero);
        List<int> written = [];
        List<LogIndex> lost = [];
        for (int round = 0; round < 2; round++)
        {
            foreach (int number in Enumerable.Range(10 * round, 5))
            {
                written.Add(await stream.ProposeAsync(number));
                await Assert.ThrowsAsync<CommandRejectedException>(() => stream.ProposeAsync(-1));
            }

            string file = site.Folder.File($"{round}.backup");
            await RaftBackup.WriteAsync(system, file);
            await stream.ProposeAsync(99);
            lost.Add((await stream.Stream.GetStatusAsync()).CommitIndex);
            await system.Terminate();
            system = site.Node(1);
            await RaftBackup.RestoreAsync(system, [file], new RestoreOptions { Members = Voters(1) });
            stream = await StartAsync(system);

            Assert.True((await stream.Stream.GetStatusAsync()).SnapshotIndex > LogIndex.Zero);
            Assert.Equal(written, await stream.SubscribeAsync().Take(written.Count).Select(c => c.Command).ToListAsync());
            foreach (LogIndex position in lost)
            {
                LogCompactedException e =
                    await Assert.ThrowsAsync<LogCompactedException>(async () => await stream.SubscribeAsync(position).FirstAsync());
                Assert.Contains("was lost in a restore", e.Message);
            }
        }
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_reader_that_moves_on_during_a_backup_must_continue_from_its_restored_position(bool isReleased, bool isCompacted)
    {
        await using BackupSite site = new();
        ActorSystem system = site.Node(1, $"""
            akka.persistence.snapshot-store.inmem.class = "{typeof(PausingStore).AssemblyQualifiedName}"
            raft-actors.stream-defaults.snapshot-reserved-entries = 0
            """);
        RaftStream<int, int> stream = await StartAsync(system);
        await stream.HoldLogAsync("outbox", LogIndex.Zero);
        await stream.ProposeAsync(1);
        await stream.ProposeAsync(2);
        Pause pause = PausingStore.Next = new();

        Task backup = RaftBackup.WriteAsync(system, site.File);
        await pause.Begun.Task.WaitAsync(Poll.Limit);
        await stream.ProposeAsync(3);
        LogIndex handled = (await stream.Stream.GetStatusAsync()).CommitIndex;
        await (isReleased ? stream.ReleaseLogAsync("outbox") : stream.HoldLogAsync("outbox", handled));
        if (isCompacted)
        {
            Assert.IsType<SnapshotCompleted>(await stream.Stream.TakeSnapshotAsync());
        }

        pause.Ended.SetResult();
        await backup;

        // The backup holds the log only while it runs.
        await stream.ProposeAsync(4);
        Assert.IsType<SnapshotCompleted>(await stream.Stream.TakeSnapshotAsync());
        await Assert.ThrowsAsync<LogCompactedException>(async () => await stream.SubscribeAsync().FirstAsync());

        await system.Terminate();
        system = site.Node(1);
        await RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Members = Voters(1) });
        stream = await StartAsync(system);
        await stream.ProposeAsync(5);
        Assert.Equal([1, 2, 5], await stream.SubscribeAsync().Take(3).Select(c => c.Command).ToListAsync());
    }

    private static async Task<RaftStream<int, int>> StartAsync(ActorSystem system)
    {
        RaftStream stream = await BackupSite.StartAsync(system, Voters(1), TypedStreams.StateMachineOf(system, () => new Latest()));
        await ElectAsync(stream);
        return stream.Typed<int, int>(system);
    }

    private sealed class Latest : IStateMachine<int, int>, ISnapshotOf<int>
    {
        private int _latest;

        public int Apply(int command) => _latest = command >= 0 ? command : throw new CommandRejectedException("negative");

        public int Save() => _latest;

        public void Load(int state) => _latest = state;
    }

    private sealed class Pause
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Holds back the answer to the next load, which a backup makes when it has chosen its snapshot.</summary>
    private sealed class PausingStore : MemorySnapshotStore
    {
        public static Pause? Next { get; set; }

        protected override async Task<SelectedSnapshot> LoadAsync(
            string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
        {
            SelectedSnapshot found = await base.LoadAsync(persistenceId, criteria, cancellationToken);
            if (found is not null && Next is { } pause && pause.Begun.TrySetResult())
            {
                await pause.Ended.Task;
            }

            return found!;
        }
    }
}
