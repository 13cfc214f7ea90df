using Akka.Actor;
using Akka.Persistence;
using RaftActors.Tests.Shared;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>One incarnation saves a snapshot and deletes events while another recovers.</summary>
[Collection(Name)]
public sealed class OvertakenRecoverySpec(JournalCluster cluster)
{
    private readonly Incarnation _first = new(cluster[OnVoter]);

    [Theory]
    [InlineData(5, 15, 15)]
    [InlineData(0, 15, 15)]
    [InlineData(5, 10, 10)]
    [InlineData(5, 15, 6)]
    [InlineData(5, 6, 12)]
    public async Task A_recovery_that_would_skip_events_of_a_newer_snapshot_must_fail_once(int loaded, int newer, int deletedTo)
    {
        Func<Task<int>> second = await WriteAndLoadAsync(loaded);
        Func<Task<int>> third = await LoadAsync(Recovery.Default, loaded);
        await CompactAsync(newer, deletedTo);

        await ExpectFailureAsync(second());
        await ExpectFailureAsync(third());

        Assert.Equal(15 - Math.Max(newer, deletedTo), await RecoverAsync(Recovery.Default));
    }

    [Theory]
    [InlineData(0, 0, 8)]
    [InlineData(5, 0, 15)]
    [InlineData(5, 15, 5)]
    public async Task A_deletion_without_a_newer_snapshot_or_of_no_needed_event_must_not_fail_it(int loaded, int newer, int deletedTo)
    {
        Func<Task<int>> second = await WriteAndLoadAsync(loaded);
        await CompactAsync(newer, deletedTo);

        Assert.Equal(15 - deletedTo, await second());
    }

    [Fact]
    public async Task An_actor_that_would_not_take_the_newer_snapshot_must_recover_at_once()
    {
        Assert.Equal(0, await RecoverAsync(Recovery.Default));
        await WriteAsync();
        Assert.Equal(15, await RecoverAsync(Recovery.Default));
        await CompactAsync(5, 0);
        await CompactAsync(12, 8);

        Assert.Equal(7, await RecoverAsync(new Recovery(SnapshotSelectionCriteria.None)));
        Assert.Equal(7, await RecoverAsync(new Recovery(new SnapshotSelectionCriteria(11))));
        Assert.Equal(7, await RecoverAsync(new Recovery(new SnapshotSelectionCriteria(long.MaxValue, DateTime.UnixEpoch))));
        Assert.Equal(2, await RecoverAsync(new Recovery(SnapshotSelectionCriteria.Latest, toSequenceNr: 10)));
        Assert.Equal(0, await RecoverAsync(Recovery.None));
        Assert.Equal(7, await RecoverAsync(Recovery.Default, "akka.persistence.snapshot-store.inmem"));
    }

    [Fact]
    public async Task A_persistent_actor_that_is_overtaken_while_it_takes_its_snapshot_must_fail()
    {
        await WriteAsync();
        await CompactAsync(5, 0);

        await ExpectFailureAsync(RecoverAsync(Recovery.Default, onOffer: () => Task.Run(() => CompactAsync(15, 15)).Wait()));
    }

    [Fact]
    public async Task A_recovery_must_fail_although_an_actor_without_snapshots_has_replayed_meanwhile()
    {
        Func<Task<int>> second = await WriteAndLoadAsync(0);
        Assert.Equal(15, await RecoverAsync(new Recovery(SnapshotSelectionCriteria.None)));
        await CompactAsync(15, 15);

        await ExpectFailureAsync(second());
    }

    [Fact]
    public async Task Concurrent_recoveries_must_each_be_judged_by_their_own_criteria()
    {
        Func<Task<int>> second = await WriteAndLoadAsync(5);
        Func<Task<int>> history = await LoadAsync(new Recovery(SnapshotSelectionCriteria.Latest, toSequenceNr: 10), 5);
        await CompactAsync(15, 8);

        await ExpectFailureAsync(second());
        Assert.Equal(2, await history());
    }

    [Fact]
    public async Task A_deletion_between_two_pages_must_fail_the_recovery()
    {
        await _first.WriteAsync([new Tripwire(), .. Enumerable.Repeat(new string('x', 1000), 199)]);
        Tripwire.OnCreated = () => Task.Run(() => _first.DeleteAsync(190)).Wait();
        Incarnation second = new(cluster[SmallFrames], _first.Id);

        await ExpectFailureAsync(second.ReplayAsync());

        Assert.Equal(10, (await second.ReplayAsync()).Length);
    }

    private static async Task ExpectFailureAsync(Task recovery) => Assert.Contains(
        "deleted while it recovered", (await Assert.ThrowsAsync<RaftActorsException>(() => recovery)).Message, StringComparison.Ordinal);

    private Task WriteAsync() => _first.WriteAsync([.. Enumerable.Repeat("event", 15)]);

    private async Task<Func<Task<int>>> WriteAndLoadAsync(int snapshot)
    {
        await WriteAsync();
        await CompactAsync(snapshot, 0);
        return await LoadAsync(Recovery.Default, snapshot);
    }

    /// <summary>Halts a recovery before its replay. The result continues it.</summary>
    private async Task<Func<Task<int>>> LoadAsync(Recovery recovery, int snapshot)
    {
        TaskCompletionSource<Halted> halt = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<int> result = RecoverAsync(recovery, halt: halt);
        Halted halted = await halt.Task.WaitAsync(Poll.Limit);
        Assert.Equal(snapshot, halted.Loaded.Snapshot?.Metadata.SequenceNr ?? 0);
        return () =>
        {
            halted.Actor.Tell(halted.Loaded);
            return result;
        };
    }

    private async Task CompactAsync(int snapshot, int deleteTo)
    {
        await (snapshot > 0 ? _first.SaveAsync(snapshot, "state") : Task.CompletedTask);
        await _first.DeleteAsync(deleteTo);
    }

    /// <summary>Returns the number of replayed events.</summary>
    private Task<int> RecoverAsync(Recovery recovery, string store = "", Action? onOffer = null, TaskCompletionSource<Halted>? halt = null)
    {
        TaskCompletionSource<int> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster[OnClient].ActorOf(Props.Create(() => new Counter(_first.Id, recovery, store, onOffer, halt, result)));
        return result.Task.WaitAsync(Poll.Limit);
    }

    /// <summary>An event that interrupts the replay which deserializes it.</summary>
    private sealed class Tripwire
    {
        public Tripwire() => OnCreated?.Invoke();

        public static Action? OnCreated { get; set; }
    }

    private sealed record Halted(IActorRef Actor, LoadSnapshotResult Loaded);

    private sealed class Counter : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<int> _result;
        private readonly TaskCompletionSource<Halted>? _halt;

        public Counter(
            string id,
            Recovery recovery,
            string store,
            Action? onOffer,
            TaskCompletionSource<Halted>? halt,
            TaskCompletionSource<int> result)
        {
            (PersistenceId, Recovery, SnapshotPluginId, _halt, _result) = (id, recovery, store, halt, result);
            int count = 0;
            Recover<string>(_ => count++);
            Recover<SnapshotOffer>(_ => onOffer?.Invoke());
            Recover<RecoveryCompleted>(_ => result.SetResult(count));
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery { get; }

        protected override bool AroundReceive(Receive receive, object message) =>
            (message is LoadSnapshotResult loaded && _halt?.TrySetResult(new Halted(Self, loaded)) == true)
            || base.AroundReceive(receive, message);

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _result.SetException(reason);
    }
}
