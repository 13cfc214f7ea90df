using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>A typed snapshot is read back and compared while the state machine goes on applying commands.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotReadBackSpec
{
    private static readonly Key Original = new();
    private static readonly TaskCompletionSource ReadingBack = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private static readonly ManualResetEventSlim MayFinish = new();

    // The initial state is read back too, at the start.
    private static volatile bool _hasStarted;

    [Fact]
    public async Task Commands_must_be_applied_while_a_snapshot_is_read_back()
    {
        await using HostCluster node = await CounterApp.StartAloneAsync<KeyedCounter>("keyed");
        Assert.Equal(3, await node.Counter(1, "keyed").ProposeAsync(new Add(3)));

        _hasStarted = true;
        Task<SnapshotAnswer> snapshot = node.Stream(1, "keyed").TakeSnapshotAsync();
        await ReadingBack.Task.WaitAsync(Poll.Limit);
        Assert.Equal(7, await node.Counter(1, "keyed").ProposeAsync(new Add(4)));
        Assert.False(snapshot.IsCompleted);

        MayFinish.Set();
        Assert.IsType<SnapshotCompleted>(await snapshot);
    }

    /// <summary>Only the read-back has a copy of the key, and it waits when it puts that into a dictionary.</summary>
    public sealed class Key
    {
        public override bool Equals(object? obj) => obj is Key;

        public override int GetHashCode()
        {
            if (_hasStarted && !ReferenceEquals(this, Original))
            {
                ReadingBack.TrySetResult();
                MayFinish.Wait(Poll.Limit);
            }

            return 0;
        }
    }

    public sealed class KeyedCounter : IStateMachine<Add, long>, ISnapshotOf<Dictionary<Key, long>>
    {
        private Dictionary<Key, long> _totals = new() { [Original] = 0 };

        public long Apply(Add command) => _totals[Original] += command.Amount;

        public Dictionary<Key, long> Save() => _totals;

        public void Load(Dictionary<Key, long> state) => _totals = state;
    }
}
