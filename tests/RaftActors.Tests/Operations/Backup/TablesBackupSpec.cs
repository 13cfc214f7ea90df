using Akka.Actor;
using static RaftActors.Tests.Operations.Backup.BackupSite;

namespace RaftActors.Tests.Operations.Backup;

/// <summary>Timers and idempotency keys are part of a backup, also beside a state machine that streams its snapshots.</summary>
[Trait("Tier", "Quick")]
public sealed class TablesBackupSpec
{
    [Fact]
    public async Task Restored_stream_must_fire_pending_timers_and_know_its_keys()
    {
        await using BackupSite site = new();
        ActorSystem old = site.Node(1);
        RaftStream<Add, long> before = await StartAsync(old);
        Assert.Equal(1, await before.ProposeOnceAsync("first", new Add(1)));

        // No timer fires in read-only mode, however slow the backup is.
        Assert.Equal(11, await before.ProposeOnceAsync("schedules", new Add(10, Later: 100)));
        await before.Stream.EnterReadOnlyModeAsync();
        await RaftBackup.WriteAsync(old, site.File);
        await old.Terminate();

        ActorSystem restored = site.Node(1);
        await RaftBackup.RestoreAsync(restored, [site.File], new RestoreOptions { Members = Voters(1) });
        RaftStream<Add, long> after = await StartAsync(restored);

        Assert.True((await after.Stream.GetStatusAsync()).SnapshotIndex > LogIndex.Zero);
        await Shared.Poll.UntilAsync(async () => await after.ProposeAsync(new Add(0)) == 111);
        Assert.Equal(1, await after.ProposeOnceAsync("first", new Add(1)));
        Assert.Equal(11, await after.ProposeOnceAsync("schedules", new Add(10, Later: 100)));
        Assert.Equal(111, await after.ProposeAsync(new Add(0)));
    }

    private static async Task<RaftStream<Add, long>> StartAsync(ActorSystem system)
    {
        RaftStream stream = await BackupSite.StartAsync(system, Voters(1), TypedStreams.StateMachineOf(system, () => new Sum()));
        await ElectAsync(stream);
        return stream.Typed<Add, long>(system);
    }

    private sealed record Add(long Now, long Later = 0);

    private sealed class Sum : ITimedStateMachine<Add, long>, IStreamedSnapshots
    {
        private long _sum;

        public long Apply(Add command, IApplyContext context)
        {
            if (command.Later != 0)
            {
                context.Schedule("later", new Add(command.Later), TimeSpan.FromMilliseconds(500));
            }

            return _sum += command.Now;
        }

        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(BitConverter.GetBytes(_sum), cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] bytes = new byte[sizeof(long)];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            _sum = BitConverter.ToInt64(bytes);
        }
    }
}
