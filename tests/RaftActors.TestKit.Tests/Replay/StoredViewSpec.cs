using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replay;

/// <summary>A view in the state follows its source after a restart, or the check names it before any command has changed that.</summary>
[Trait("Tier", "Quick")]
public sealed class StoredViewSpec
{
    private static readonly Dictionary<string, Func<State, object>> Views = new()
    {
        ["keys"] = state => state.Users.Keys,
        ["wrapper"] = state => state.Users.AsReadOnly(),
        ["literal"] = _ => (IReadOnlyList<int>)[1, 2],
        ["immutable"] = _ => System.Collections.Immutable.ImmutableDictionary<int, int>.Empty.Add(1, 1).Keys,
        ["own slice"] = _ => new ArraySegment<int>([1, 2], 0, 1),
        ["query"] = state => state.Users.Keys.Where(name => name.Length > 0),
        ["skip"] = state => state.Buffer.Skip(1),
        ["range"] = state => state.Scores.GetViewBetween(1, 9),
        ["segment"] = state => new ArraySegment<byte>(state.Buffer, 1, 2),
        ["memory"] = state => new List<ReadOnlyMemory<byte>> { state.Buffer },
        ["overlap"] = _ => new int[4] is var hidden ? (hidden.AsMemory(0, 2), hidden.AsMemory(1, 2)) : default,
        ["unsaved"] = _ => new Dictionary<int, int>().Values,
    };

    [Fact]
    public void Names_must_be_counted_after_a_restart_and_after_a_command_that_throws()
    {
        using LocalCluster cluster = Start(1, _ => new Club("keys"));
        NodeId restarted = cluster.Follower();
        cluster.Propose<int>(cluster.Serving(), "ann");
        cluster.Pass(1);
        cluster.TakeSnapshot(restarted);
        cluster.Redeploy(restarted);
        Assert.Equal(2, cluster.Propose<int>(cluster.Serving(), "bob"));
        Assert.Throws<ProposalFailedException>(() => cluster.Propose<int>(cluster.Serving(), "bob"));
        cluster.Propose<int>(cluster.Serving(), "eve");

        Assert.All(cluster.Members, member => Assert.Equal(3, cluster.Query<int>(member, "count")));
        cluster.AssertAllAppliedEqual();
    }

    [Theory]
    [InlineData("query", "a LINQ query")]
    [InlineData("skip", "a LINQ query")]
    [InlineData("range", "the result of GetViewBetween")]
    [InlineData("segment", "a slice")]
    [InlineData("memory", "a slice")]
    [InlineData("overlap", "a slice")]
    [InlineData("unsaved", "the Keys or Values")]
    public async Task View_that_a_snapshot_cannot_keep_must_be_named_unless_Load_makes_it_again(string view, string what)
    {
        StateMachineCheckException found =
            await Assert.ThrowsAsync<StateMachineCheckException>(() => StateMachineCheck.RunStrictAsync(() => new Club(view), ["ann"]));

        Assert.Contains($"State.View holds {what}", found.Message);
        await StateMachineCheck.RunStrictAsync(() => new Club(view, makesItAgain: true), ["ann", "bob"]);
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("wrapper")]
    [InlineData("literal")]
    [InlineData("immutable")]
    [InlineData("own slice")]
    public Task What_a_snapshot_keeps_must_pass(string view) =>
        StateMachineCheck.RunStrictAsync(() => new Club(view), ["ann", "bob", "eve"]);

    private sealed class State
    {
        public Dictionary<string, int> Users { get; } = [];

        public SortedSet<int> Scores { get; } = [];

        public byte[] Buffer { get; } = new byte[4];

        public object? View { get; set; }
    }

    private sealed class Club : IStateMachine<string, int>, ISnapshotOf<State>
    {
        private readonly Func<State, object>? _again;
        private State _state = new();

        public Club(string view, bool makesItAgain = false) =>
            (_state.View, _again) = (Views[view](_state), makesItAgain ? Views[view] : null);

        public int Apply(string command)
        {
            _state.Users.Add(command, 0);
            return (int)Query("count");
        }

        public object Query(object query) => (_state.View as IEnumerable<string>)?.Count() ?? 0;

        public State Save() => _state;

        public void Load(State state) => (_state = state).View = _again?.Invoke(state) ?? state.View;
    }
}
