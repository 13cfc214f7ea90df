using Akka.Actor;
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
}
