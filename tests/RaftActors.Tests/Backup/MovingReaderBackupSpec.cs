using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Tests.Shared;
using static RaftActors.Tests.Backup.BackupSite;

namespace RaftActors.Tests.Backup;

/// <summary>A backup that succeeds has the commands after the position from which a reader continues.</summary>
public sealed class MovingReaderBackupSpec
{
    private const string NoReserve = "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }";

    [Theory]
    [InlineData(100_000)]
    [InlineData(100)]
    public async Task Restored_member_must_keep_the_held_commands_while_it_replays_the_log_after_a_reused_snapshot(int snapshotEvery)
    {
        await using BackupSite site = new();
        ActorSystem system = site.Node(1, NoReserve);
        RaftStream<int, int> stream = await StartAloneAsync(system, 17 << 20);
        await stream.HoldLogAsync("outbox", LogIndex.Zero);
        await stream.ProposeAsync(1);
        LogIndex handled = (await stream.Stream.GetStatusAsync()).CommitIndex;
        await stream.ProposeAsync(2);
        Assert.IsType<SnapshotCompleted>(await stream.Stream.TakeSnapshotAsync());
        for (int round = 0; round < 200; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => stream.ProposeAsync(3)));
        }

        await stream.HoldLogAsync("outbox", handled);
        StreamBackup backup = (await RaftBackup.WriteAsync(system, site.File)).Single();
        Assert.True(backup.SnapshotIndex < backup.LastIndex);
        await system.Terminate();

        List<RaftStream> restored = [];
        foreach (uint id in new uint[] { 2, 1 })
        {
            system = site.Node(id, $"{NoReserve}\nraft-actors.stream-defaults.snapshot-every-entries = {snapshotEvery}");
            await RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Members = Voters(1, 2) });
            restored.Add(await StartAsync(system, Voters(1, 2), TypedStreams.StateMachineOf(system, () => new Padded(0, isSlow: true))));
        }

        await ElectAsync(restored[1]);
        stream = restored[1].Typed<int, int>(system);
        await stream.Stream.TakeSnapshotAsync();

        Assert.Equal(2, (await stream.SubscribeAsync(handled).FirstAsync()).Command);
    }

    [Fact]
    public async Task Follower_that_receives_a_snapshot_during_its_backup_must_fail_or_include_the_held_commands()
    {
        await using BackupSite site = new();
        RaftStream<int, int>[] members = new RaftStream<int, int>[3];
        ActorSystem[] systems = [.. Enumerable.Range(1, 3).Select(id => site.Node((uint)id, id < 3 ? NoReserve : $"""
            {NoReserve}
            akka.persistence.snapshot-store.inmem.class = "{typeof(PausingStore).AssemblyQualifiedName}"
            """))];
        for (int i = 0; i < 3; i++)
        {
            ActorSystem node = systems[i];
            members[i] = (await StartAsync(node, Voters(1, 2, 3), TypedStreams.StateMachineOf(node, () => new Padded(0)))).Typed<int, int>(node);
        }

        RaftStream<int, int> leader = members[0];
        await ElectAsync(leader.Stream);
        await leader.HoldLogAsync("outbox", LogIndex.Zero);
        await leader.ProposeAsync(1);
        PausingStore.IsArmed = true;
        Task backup = RaftBackup.WriteAsync(systems[2], site.File);
        await PausingStore.Begun.Task.WaitAsync(Poll.Limit);

        site.Network.Isolate("n3:1");
        await leader.ProposeAsync(2);
        await leader.HoldLogAsync("outbox", (await leader.Stream.GetStatusAsync()).CommitIndex);
        await Poll.UntilAsync(async () =>
        {
            await leader.ProposeAsync(3);
            await leader.Stream.TakeSnapshotAsync();
            LogIndex end = (await members[2].Stream.GetStatusAsync()).LastEntry.Index;
            return await Record.ExceptionAsync(async () => await leader.SubscribeAsync(end).FirstAsync()) is LogCompactedException;
        });
        LogIndex sent = (await leader.Stream.GetStatusAsync()).SnapshotIndex;
        site.Network.Heal();
        await Poll.UntilAsync(async () => (await members[2].Stream.GetStatusAsync()).AppliedIndex >= sent);
        PausingStore.Ended.SetResult();
        if (await Record.ExceptionAsync(() => backup) is BackupException)
        {
            return;
        }

        await Task.WhenAll(systems.Select(node => node.Terminate()));
        ActorSystem system = site.Node(1);
        await RaftBackup.RestoreAsync(system, [site.File], new RestoreOptions { Members = Voters(1) });
        Assert.Equal(1, (await (await StartAloneAsync(system, 0)).SubscribeAsync().FirstAsync()).Command);
    }

    private static async Task<RaftStream<int, int>> StartAloneAsync(ActorSystem system, int padding)
    {
        RaftStream stream = await StartAsync(system, Voters(1), TypedStreams.StateMachineOf(system, () => new Padded(padding)));
        await ElectAsync(stream);
        return stream.Typed<int, int>(system);
    }

    private sealed class Padded(int padding, bool isSlow = false) : IStateMachine<int, int>, ISnapshotOf<byte[]>
    {
        private byte[] _state = new byte[padding];
        private int _applied;

        public int Apply(int command)
        {
            // So that a snapshot is complete before the replay is.
            Thread.Sleep(isSlow && ++_applied % 10 == 0 ? 1 : 0);
            return command;
        }

        public byte[] Save() => _state;

        public void Load(byte[] state) => _state = state;
    }

    /// <summary>Holds back the answer to one load, which a backup makes when it has chosen its snapshot.</summary>
    private sealed class PausingStore : MemorySnapshotStore
    {
        public static bool IsArmed { get; set; }

        public static TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public static TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task<SelectedSnapshot> LoadAsync(
            string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
        {
            SelectedSnapshot found = await base.LoadAsync(persistenceId, criteria, cancellationToken);
            if (found is not null && IsArmed && Begun.TrySetResult())
            {
                await Ended.Task;
            }

            return found!;
        }
    }
}
