using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using RaftActors.Journal.Snapshots;
using RaftActors.Journal.Storage;

namespace RaftActors.Journal.Tests;

/// <summary>Who has awaited the end of an actor system may copy, check or delete its files.</summary>
[Trait("Tier", "Quick")]
public sealed class ShutdownSpec : IDisposable
{
    private const string LastPhase = "akka.coordinated-shutdown.phases.actor-system-terminate.timeout";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Journal_that_is_still_opening_must_be_closed_when_the_system_has_ended()
    {
        // Zeroing the first segment takes longer than stopping the actors.
        using ActorSystem system = Start("raft-actors.journal.wal.segment-size = 128m");
        await Akka.Persistence.Persistence.Instance.Apply(system).JournalFor("").Ask<ActorIdentity>(new Identify(null), Patience);

        await system.Terminate().WaitAsync(Patience);

        Assert.Single(Directory.GetFiles(_folder.Log, "*.wal"));
        Assert.Empty(JournalTool.Verify(_folder.Log).Names);
    }

    [Fact]
    public async Task Snapshots_under_way_must_be_whole_when_the_system_has_ended()
    {
        const int Count = 50;
        using ActorSystem system = Start("");
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor("");
        byte[] state = new byte[1024 * 1024];
        for (int number = 1; number <= Count; number++)
        {
            store.Tell(new SaveSnapshot(new SnapshotMetadata("p", number, DateTime.UnixEpoch), state));
        }

        await store.Ask<ActorIdentity>(new Identify(null), Patience);

        await system.Terminate().WaitAsync(Patience);

        SnapshotDirectory saved = new(FileSystem.Instance, Path.Combine(_folder.Path, "snapshots"), true);
        Assert.Equal(Count, saved.Find("p", null).Count());
    }

    [Fact]
    public async Task Disk_that_hangs_must_hold_the_end_up_for_the_time_of_the_last_phase_only()
    {
        ActorSystem system = Start($"{LastPhase} = 1s, akka.loglevel = OFF");
        PluginShutdown.WaitFor(new TaskCompletionSource().Task, system, _folder.Log);

        Assert.Null(await Record.ExceptionAsync(() => system.Terminate().WaitAsync(Patience)));
    }

    [Fact]
    public async Task Shutdown_that_leaves_the_system_running_must_not_wait_for_its_journal()
    {
        using ActorSystem system = Start("akka.coordinated-shutdown { terminate-actor-system = off, run-by-actor-system-terminate = off }");
        PluginShutdown.WaitFor(new TaskCompletionSource().Task, system, _folder.Log);

        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.UnknownReason.Instance).WaitAsync(Patience);

        Assert.False(system.WhenTerminated.IsCompleted);
    }

    private ActorSystem Start(string settings) => ActorSystem.Create(
        "shutdown", ConfigurationFactory.ParseString($"{LastPhase} = 10m\n{settings}").WithFallback(Plugins.Config(_folder.Path)));
}
