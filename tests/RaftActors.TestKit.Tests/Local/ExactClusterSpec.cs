using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>Declared result types and exact values through a whole cluster.</summary>
[Trait("Tier", "Quick")]
public sealed class ExactClusterSpec
{
    private interface IHallCommand;

    [Theory]
    [InlineData(3)]
    [InlineData(2)]
    public void New_cluster_must_be_exact_from_its_first_command_and_across_restarts(int running)
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new Hall(),
            Settings = $"wait-for-all-founders = {(running == 2 ? "off" : "on")}",
        });
        if (running == 2)
        {
            cluster.Crash(new NodeId(3));
        }

        NodeId leader = cluster.WaitForLeader();
        Book first = new(["$type", "a1"]);
        Guid booking = cluster.Propose(cluster.Running.First(m => m != leader), first);
        Assert.Equal(first.Id, booking);
        foreach (NodeId member in cluster.Running)
        {
            cluster.AssertAllAppliedEqual();
            Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member));
            cluster.Crash(member);
            cluster.Restart(member);
            leader = cluster.WaitForLeader();
        }

        Assert.Throws<CommandRejectedException>(() => cluster.Propose(leader, new Book(["A1"])));
        Assert.All(cluster.Running, member => Assert.Equal(["$type", "a1"], cluster.Query(member, new SeatsOf(booking))));
        Assert.Equal(cluster.Propose(leader, new Note(1)).Next, cluster.Propose(leader, new Note(2)));
    }

    [Fact]
    public void Refused_command_must_not_reach_the_log()
    {
        using LocalCluster cluster = new(1, () => new Hall());
        NodeId leader = cluster.WaitForLeader();
        LogIndex last = cluster.Propose(leader, new Note(1));

        Assert.False(Assert.Throws<RaftSerializationException>(() => cluster.Propose(leader, new Note(new Random()))).IsApplied);
        Assert.Throws<ArgumentException>(() => cluster.Propose<int>(leader, 5));
        Assert.Contains("no handler", Assert.Throws<QueryFailedException>(() => cluster.Query<int>(leader, 5)).Message);
        Assert.Equal(last, cluster.Status(leader).LastEntry.Index);
    }

    [Fact]
    public void Generic_command_without_a_handler_must_not_reach_the_log()
    {
        using LocalCluster cluster = new(3, () => new Register());
        NodeId leader = cluster.WaitForLeader();
        Assert.Equal(5, cluster.Propose(leader, new Put<int>(5)));
        foreach (NodeId member in cluster.Members)
        {
            ProposalFailedException e = Assert.Throws<ProposalFailedException>(() => cluster.Propose(member, new Put<long>(6)));
            Assert.True(e.IsCertainlyNotApplied);
            Assert.Contains("Implement IApply<Put<Int64>, Int64>", e.Message);
        }

        Assert.Equal(7, cluster.Propose(leader, new Put<int>(7)));
    }

    [Fact]
    public void Snapshot_that_does_not_read_back_must_keep_the_log_and_show_in_health()
    {
        using LocalCluster cluster = new(1, () => new MutatedKeys());
        NodeId leader = cluster.WaitForLeader();
        cluster.Propose<int>(leader, 1);
        cluster.Propose<int>(leader, 2);

        Assert.IsNotType<SnapshotCompleted>(cluster.TakeSnapshot(leader));

        StreamStatus status = cluster.Status(leader);
        Assert.Equal((StreamHealth.SnapshotMismatch, LogIndex.Zero), (status.Health, status.SnapshotIndex));
        Assert.Contains("not distinct", status.HealthReason);
        cluster.Crash(leader);
        cluster.Restart(leader);
        Assert.Equal(3, cluster.Propose<int>(cluster.WaitForLeader(), 3));
    }

    [Fact]
    public Task State_machine_with_handlers_must_pass_the_check() =>
        StateMachineCheck.RunStrictAsync(() => new Hall(), [new Book(["a"]), new Book(["A"]), new Note(1)], [new SeatsOf(Guid.Empty)]);

    private sealed record Book(IReadOnlyList<string> Seats) : IHallCommand, ICommand<Guid>
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    private sealed record Note(object Value) : IHallCommand, ICommand<LogIndex>;

    private sealed record SeatsOf(Guid Booking) : IQuery<IEnumerable<string>>;

    private sealed class Plan
    {
        public Dictionary<string, Guid> Seats { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    private sealed class Hall : IStateMachine<IHallCommand>, ISnapshotOf<Plan>,
        IApply<Book, Guid>, IApply<Note, LogIndex>, IAnswer<SeatsOf, IEnumerable<string>>
    {
        private Plan _plan = new();

        public Guid Apply(Book command) =>
            command.Seats.All(seat => _plan.Seats.TryAdd(seat, command.Id)) ? command.Id : throw new CommandRejectedException("sold");

        public LogIndex Apply(Note command) => default;

        public LogIndex Apply(Note command, EntryId id, int version) => id.Index;

        public IEnumerable<string> Answer(SeatsOf query) => _plan.Seats.Where(s => s.Value == query.Booking).Select(s => s.Key);

        public Plan Save() => _plan;

        public void Load(Plan state) => _plan = state;
    }

    private abstract record RegisterCommand;

    private sealed record Put<T>(T Value) : RegisterCommand, ICommand<T>;

    private sealed class Register : IStateMachine<RegisterCommand>, IApply<Put<int>, int>
    {
        public int Apply(Put<int> command) => command.Value;
    }

    private sealed record Key
    {
        public int Value { get; set; }
    }

    /// <summary>Changes items after it has added them to a set, so that the set holds duplicates.</summary>
    private sealed class MutatedKeys : IStateMachine<int, int>, ISnapshotOf<HashSet<Key>>
    {
        private HashSet<Key> _keys = [];

        public int Apply(int command)
        {
            Key key = new() { Value = command };
            _keys.Add(key);
            key.Value = 0;
            return _keys.Count;
        }

        public HashSet<Key> Save() => _keys;

        public void Load(HashSet<Key> state) => _keys = state;
    }
}
