using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

// State on disk: real stores in a temporary folder, which exists only once a state machine needs it.
public sealed partial class LocalCluster
{
    private readonly string _stateRoot = Path.GetFullPath(Path.Combine(Path.GetTempPath(), $"raft-cluster-{Guid.NewGuid():N}"));
    private bool _hasStores;

    /// <summary>The member's <c>raft-actors.state-directory</c>.</summary>
    internal string StateDirectoryOf(NodeId member) => Path.Combine(_stateRoot, $"member-{member}");

    private void AdoptStore(MemberRun run, IStateMachine machine)
    {
        if (machine is not ITypedMachine { Store: { } store })
        {
            return;
        }

        _hasStores = true;
        run.Stores.Add(store);
        Func<string, IStateStore> open = store.OpenEngine;
        store.OpenEngine = directory =>
            new SteppedStore(open(directory), done => Timeline.Add(run, run.Member.Store.NextDelay(_schedule), done));
    }

    /// <summary>The folder's name differs between runs with the same seed, and the trace must not.</summary>
    private string WithoutStateRoot(string text) => _hasStores ? text.Replace(_stateRoot, "state", StringComparison.Ordinal) : text;
}
