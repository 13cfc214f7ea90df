using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>State machines that take objects, in a <see cref="LocalCluster"/>.</summary>
[Trait("Tier", "Quick")]
public sealed class TypedClusterSpec
{
    [Fact]
    public void Commands_results_refusals_and_queries_must_be_objects()
    {
        using LocalCluster cluster = new(members: 3, () => new Words());
        NodeId leader = cluster.WaitForLeader();

        Assert.Equal(1, cluster.Propose<int>(leader, "one"));
        Assert.Equal(2, cluster.Propose<int>(leader, "two"));
        Assert.Throws<CommandRejectedException>(() => cluster.Propose<int>(leader, ""));
        Assert.Equal("two", cluster.Query<string>(leader, 1));

        cluster.AssertAllAppliedEqual();
        Assert.All([1u, 2u, 3u], id => Assert.Equal(["one", "two"], cluster.TypedStateMachine<Words>(new NodeId(id)).Said));
    }

    [Fact]
    public void States_without_a_hash_must_be_compared_by_their_snapshots()
    {
        using LocalCluster cluster = new(members: 3, () => new SavedWords(), seed: 1);
        cluster.Propose<int>(cluster.WaitForLeader(), "one");
        cluster.AssertAllAppliedEqual();

        cluster.TypedStateMachine<SavedWords>(new NodeId(2)).Load(["other"]);
        Assert.Contains("states differ", Assert.Throws<LocalClusterException>(() => cluster.AssertAllAppliedEqual()).Message);
    }

    [Fact]
    public void There_must_be_one_state_machine() => Assert.Throws<ArgumentException>(() => new LocalCluster(new LocalClusterOptions()));

    private sealed class SavedWords : IStateMachine<string, int>, ISnapshotOf<List<string>>
    {
        private List<string> _said = [];

        public int Apply(string command)
        {
            _said.Add(command);
            return _said.Count;
        }

        public List<string> Save() => _said;

        public void Load(List<string> state) => _said = state;
    }

    private sealed class Words : IStateMachine<string, int>
    {
        public List<string> Said { get; } = [];

        public int Apply(string command)
        {
            if (command.Length == 0)
            {
                throw new CommandRejectedException("Say something.");
            }

            Said.Add(command);
            return Said.Count;
        }

        public object Query(object query) => Said[Convert.ToInt32(query, null)];
    }
}
