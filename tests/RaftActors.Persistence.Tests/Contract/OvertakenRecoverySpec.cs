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
        Incarnation second = await WriteAndLoadAsync(loaded);
        Incarnation third = new(cluster[OnClient], _first.Id);
        await third.LoadAsync();
        await CompactAsync(newer, deletedTo);

        await ExpectFailureAsync(second.ReplayAsync(loaded + 1));
        await ExpectFailureAsync(third.ReplayAsync(loaded + 1));

        Assert.Equal(15 - Math.Max(newer, deletedTo), await RecoverAsync(Recovery.Default));
    }

    [Theory]
    [InlineData(0, 0, 8)]
    [InlineData(5, 0, 15)]
    [InlineData(5, 15, 5)]
    public async Task A_deletion_without_a_newer_snapshot_or_of_no_needed_event_must_not_fail_it(int loaded, int newer, int deletedTo)
    {
        Incarnation second = await WriteAndLoadAsync(loaded);
        await CompactAsync(newer, deletedTo);

        Assert.Equal(15 - deletedTo, (await second.ReplayAsync(loaded + 1)).Length);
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

    private static async Task ExpectFailureAsync(Task recovery) => Assert.Contains(
        "deleted while it recovered", (await Assert.ThrowsAsync<RaftActorsException>(() => recovery)).Message, StringComparison.Ordinal);

    private Task WriteAsync() => _first.WriteAsync([.. Enumerable.Repeat("event", 15)]);

    private async Task<Incarnation> WriteAndLoadAsync(int snapshot)
    {
        await WriteAsync();
        await CompactAsync(snapshot, 0);
        Incarnation second = new(cluster[OnClient], _first.Id);
        Assert.Equal(snapshot, (await second.LoadAsync())?.Metadata.SequenceNr ?? 0);
        return second;
    }

    private async Task CompactAsync(int snapshot, int deleteTo)
    {
        await (snapshot > 0 ? _first.SaveAsync(snapshot, "state") : Task.CompletedTask);
        await _first.DeleteAsync(deleteTo);
    }

    /// <summary>Returns the number of replayed events.</summary>
    private Task<int> RecoverAsync(Recovery recovery, string store = "", Action? onOffer = null)
    {
        TaskCompletionSource<int> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster[OnClient].ActorOf(Props.Create(() => new Counter(_first.Id, recovery, store, onOffer, result)));
        return result.Task.WaitAsync(Poll.Limit);
    }

    private sealed class Counter : ReceivePersistentActor
    {
        private readonly TaskCompletionSource<int> _result;

        public Counter(string id, Recovery recovery, string store, Action? onOffer, TaskCompletionSource<int> result)
        {
            (PersistenceId, Recovery, SnapshotPluginId, _result) = (id, recovery, store, result);
            int count = 0;
            Recover<string>(_ => count++);
            Recover<SnapshotOffer>(_ => onOffer?.Invoke());
            Recover<RecoveryCompleted>(_ => result.SetResult(count));
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery { get; }

        protected override void OnRecoveryFailure(Exception reason, object? message = null) => _result.SetException(reason);
    }
}
