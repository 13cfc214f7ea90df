using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>What a named reader holds is part of a backup.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldLogBackupSpec
{
    private const string NoReserve = "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }";

    private static readonly string Pausing = $$"""
        {{NoReserve}}
        akka.persistence.snapshot-store.inmem {
            class = "{{typeof(PausingStore).AssemblyQualifiedName}}"
            circuit-breaker.call-timeout = 5m # Longer than any pause.
        }
        """;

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
        ActorSystem system = site.Node(1, Pausing);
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

    [Fact]
    public async Task A_backup_of_a_large_state_must_not_have_what_an_older_snapshot_or_reader_had()
    {
        await using BackupSite site = new();
        ActorSystem system = site.Node(1, NoReserve);
        RaftStream<int, int> stream = await StartAsync(system, () => new Large());
        await stream.HoldLogAsync("outbox", LogIndex.Zero);
        await stream.ProposeAsync(1);
        SnapshotCompleted snapshot = Assert.IsType<SnapshotCompleted>(await stream.Stream.TakeSnapshotAsync());
        await stream.HoldLogAsync("outbox", snapshot.Index);
        await stream.ProposeAsync(2);

        StreamBackup backup = (await RaftBackup.WriteAsync(system, site.File)).Single();

        Assert.True(backup.SnapshotIndex == backup.LastIndex && backup.SnapshotIndex > snapshot.Index);
        await system.Terminate();
        system = site.Node(1);
        await RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Members = Voters(1) });
        stream = await StartAsync(system, () => new Large());
        Assert.Equal(2, (await stream.SubscribeAsync(snapshot.Index).FirstAsync()).Command);
        await Assert.ThrowsAsync<LogCompactedException>(async () => await stream.SubscribeAsync().FirstAsync());
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_follower_that_loses_held_commands_during_its_backup_must_fail_it()
    {
        await using BackupSite site = new();
        ActorSystem[] systems = [site.Node(1, NoReserve), site.Node(2, NoReserve), site.Node(3, Pausing)];
        RaftStream[] members = await Task.WhenAll(
            systems.Select(node => BackupSite.StartAsync(node, Voters(1, 2, 3), TypedStreams.StateMachineOf(node, () => new Latest()))));
        await ElectAsync(members[0]);
        RaftStream<int, int> leader = members[0].Typed<int, int>(systems[0]);
        await leader.HoldLogAsync("outbox", LogIndex.Zero);
        await leader.ProposeAsync(1);
        Pause pause = PausingStore.Next = new();

        // Naming the stream asks this member once. A backup of the whole cluster would try again after the failure.
        Task backup = RaftBackup.WriteAsync(systems[2], site.File, [BackupSite.Stream]);
        await pause.Begun.Task.WaitAsync(Poll.Limit);

        // The follower gets a snapshot that replaces its log.
        site.Network.Isolate("n3:1");
        await leader.ProposeAsync(2);
        await leader.HoldLogAsync("outbox", (await leader.Stream.GetStatusAsync()).CommitIndex);
        await Poll.UntilAsync(async () =>
        {
            await leader.ProposeAsync(3);
            await leader.Stream.TakeSnapshotAsync();
            LogIndex end = (await members[2].GetStatusAsync()).LastEntry.Index;
            return await Record.ExceptionAsync(async () => await leader.SubscribeAsync(end).FirstAsync()) is LogCompactedException;
        });
        LogIndex sent = (await leader.Stream.GetStatusAsync()).SnapshotIndex;
        site.Network.Heal();
        await Poll.UntilAsync(async () => (await members[2].GetStatusAsync()).AppliedIndex >= sent);
        pause.Ended.SetResult();

        Assert.Contains("dropped commands that a reader holds", (await Assert.ThrowsAsync<BackupException>(() => backup)).Message);
        Assert.True((await RaftBackup.WriteAsync(systems[2], site.File, [BackupSite.Stream])).Single().SnapshotIndex >= sent);
    }

    private static Task<RaftStream<int, int>> StartAsync(ActorSystem system) => StartAsync(system, () => new Latest());

    private static async Task<RaftStream<int, int>> StartAsync(ActorSystem system, Func<IStateMachine<int, int>> machine)
    {
        RaftStream stream = await BackupSite.StartAsync(system, Voters(1), TypedStreams.StateMachineOf(system, machine));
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

    private sealed class Large : IStateMachine<int, int>, ISnapshotOf<byte[]>
    {
        private byte[] _state = new byte[17 << 20];

        public int Apply(int command) => command;

        public byte[] Save() => _state;

        public void Load(byte[] state) => _state = state;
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
