using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>A member that fetches its lost store has the log, but not the rules that say in which form commands enter it.</summary>
[Trait("Tier", "Quick")]
public sealed class LostStoreSpec : IDisposable
{
    private readonly LocalCluster _cluster;
    private bool _isDeployed;

    public LostStoreSpec()
    {
        _cluster = Start(3, id => _isDeployed && id == Three ? new Next.Machine() : new Finalized.Machine(), NoReserve);
        _cluster.UntilAll(status => status.EffectiveVersion == 1);
        _cluster.TransferLeadership(One);
        _cluster.Propose<int>(One, new Finalized.Put(1));
        _cluster.Pass(1);
        Assert.IsType<SnapshotCompleted>(_cluster.TakeSnapshot(Three));
        _cluster.Crash(Three);
        string folder = StoreFolder.PathOf(_cluster.StateDirectoryOf(Three), LocalCluster.Stream, Three);
        Directory.Delete(Path.Combine(folder, "store"), recursive: true);

        // So that the fetch outlasts a command.
        TimeSpan delay = TimeSpan.FromMilliseconds(50);
        _cluster.SetNetwork(new LocalNetworkOptions { MinDelay = delay, MaxDelay = delay });
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Keyed_command_must_be_passed_on() =>
        Assert.IsType<ProposalCommitted>(ProposeDuringFetch(new IdempotentCommand("k", new Finalized.Put(2))));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Command_that_the_finalized_build_cannot_read_must_stay_out_of_the_log(bool hasKey)
    {
        _isDeployed = true;
        Next.Put put = new(2, Extra: 40);

        ProposalAnswer answer = ProposeDuringFetch(hasKey ? new IdempotentCommand("k", put) : put);

        Assert.Equal(RefusalCode.VersionNotEffective, Assert.IsType<ProposalRefused>(answer).Code);
        _cluster.UntilAll(status => status.IsReady);
        Assert.Equal(2, _cluster.Propose<int>(One, new Finalized.Put(3)));
    }

    private ProposalAnswer ProposeDuringFetch(object command)
    {
        _cluster.Restart(Three);
        _cluster.RunUntil(() => !_cluster.Status(Three).Leader.IsNone);
        ProposalAnswer answer = _cluster.Wait(_cluster.BeginPropose(Three, command));
        Assert.Equal(StreamHealth.CatchingUp, _cluster.Status(Three).Health);
        return answer;
    }

    private abstract class Numbers : IStateOnDisk
    {
        private ListStore _store = null!;

        public IStateStore OpenStore(string directory) => _store = new ListStore(directory, new StoreDisk());

        protected int Add(long number)
        {
            _store.Add(number);
            return _store.Numbers.Count;
        }
    }

    private static class Finalized
    {
        public sealed record Put(long Number);

        public sealed class Machine : Numbers, IStateMachine<Put, int>
        {
            public int StateMachineVersion => 1;

            public int Apply(Put command) => Add(command.Number);
        }
    }

    private static class Next
    {
        public sealed record Put(long Number, long Extra = 0);

        public sealed class Machine : Numbers, IStateMachine<Put, int>
        {
            public int StateMachineVersion => 1;

            public int Apply(Put command) => Add(command.Number + command.Extra);
        }
    }
}
