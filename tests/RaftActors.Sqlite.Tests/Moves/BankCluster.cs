using Akka.Configuration;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Moves;

/// <summary>Three members in virtual time, whose builds a test replaces.</summary>
internal sealed class BankCluster : IDisposable
{
    private readonly Dictionary<NodeId, Func<object>> _builds = [];
    private Func<object> _default;

    public BankCluster(Func<object> first, string settings = "")
    {
        _default = first;
        Cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = member => _builds.GetValueOrDefault(member, _default)(),
            Seed = 1,
            Settings = ConfigurationFactory.ParseString($"state-check-interval = 2s\n{settings}"),
        });
    }

    public LocalCluster Cluster { get; }

    public NodeId Leader => Until(s => s is { Role: Role.Leader, IsReady: true }).Node;

    public NodeId Follower => Cluster.Running.Except([Leader]).First();

    public long Deposit(string account, long amount) => Cluster.Propose(Leader, new Deposit(account, amount));

    public void Restart(NodeId member, Func<object>? build = null)
    {
        Cluster.Stop(member);
        Start(member, build);
    }

    public void Start(NodeId member, Func<object>? build = null)
    {
        _builds[member] = build ?? _builds.GetValueOrDefault(member, _default);
        Cluster.Restart(member);
    }

    /// <summary>Node by node, each until it is ready. Without members: all, and those that join later.</summary>
    public void Deploy(Func<object> build, params NodeId[] members)
    {
        foreach (NodeId member in members is [] ? Cluster.Members : members)
        {
            Restart(member, build);
            Until(s => s.Node == member && s.IsReady);
        }

        _default = members is [] ? build : _default;
    }

    public void Compact()
    {
        foreach (NodeId member in Cluster.Running)
        {
            Cluster.Query(member, new Holdings());
            Assert.IsType<SnapshotCompleted>(Cluster.TakeSnapshot(member));
        }
    }

    public StreamStatus Until(Func<StreamStatus, bool> condition)
    {
        for (int i = 0; i < 600; i++, Cluster.Advance(TimeSpan.FromSeconds(0.1)))
        {
            if (Cluster.Running.Select(Cluster.Status).FirstOrDefault(condition) is { } found)
            {
                return found;
            }
        }

        throw new TimeoutException(
            string.Join("; ", Cluster.Running.Select(Cluster.Status).Select(s => $"{s.Health} {s.EffectiveVersion} {s.HealthReason}")));
    }

    /// <summary>All running members are healthy at that version, and have these holdings.</summary>
    public void AssertAll(int version, long holdings)
    {
        foreach (NodeId member in Cluster.Running)
        {
            Until(s => s.Node == member && s is { IsReady: true, Health: StreamHealth.Healthy } && s.EffectiveVersion == version);
        }

        foreach (NodeId member in Cluster.Running)
        {
            Assert.Equal((version > 1, holdings), (Cluster.Query(member, new IsInSqlite()), Cluster.Query(member, new Holdings())));
        }
    }

    public void Dispose() => Cluster.Dispose();
}
