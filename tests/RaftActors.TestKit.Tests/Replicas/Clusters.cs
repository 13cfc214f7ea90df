using Akka.Configuration;
using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Steps that the tests of this folder share.</summary>
internal static class Clusters
{
    public const string StopOnException = "stop-on-exception = on";

    public static readonly NodeId One = new(1);
    public static readonly NodeId Two = new(2);
    public static readonly NodeId Three = new(3);

    public static LocalCluster Start(ulong seed, Func<NodeId, object> machine, string settings = "", int members = 3) =>
        new(new LocalClusterOptions
        {
            TypedStateMachine = machine,
            Seed = seed,
            Members = members,
            Settings = ConfigurationFactory.ParseString(settings),
        });

    public static long Send(this LocalCluster cluster, object command) => cluster.Propose<long>(cluster.Serving(), command);

    public static Ledger Ledger(this LocalCluster cluster, NodeId member) => cluster.TypedStateMachine<Ledger>(member);

    public static void Pass(this LocalCluster cluster, double seconds) => cluster.Advance(TimeSpan.FromSeconds(seconds));

    public static NodeId Serving(this LocalCluster cluster) => cluster.UntilAny(s => s is { Role: Role.Leader, IsReady: true }).Node;

    public static NodeId Follower(this LocalCluster cluster) => cluster.Running.Except([cluster.Serving()]).First();

    public static StreamStatus Until(this LocalCluster cluster, NodeId member, StreamHealth health) =>
        cluster.UntilAny(s => s.Node == member && s.Health == health);

    public static void UntilAll(this LocalCluster cluster, Func<StreamStatus, bool> condition)
    {
        foreach (NodeId member in cluster.Running)
        {
            cluster.UntilAny(s => s.Node == member && condition(s));
        }
    }

    public static StreamStatus UntilAny(this LocalCluster cluster, Func<StreamStatus, bool> condition)
    {
        for (int i = 0; i < 600; i++, cluster.Pass(0.1))
        {
            if (cluster.Running.Select(cluster.Status).FirstOrDefault(condition) is { } found)
            {
                return found;
            }
        }

        throw cluster.Error($"not in time: {string.Join("; ", cluster.Running.Select(m => cluster.Status(m).HealthReason))}");
    }

    public static void Redeploy(this LocalCluster cluster, params IEnumerable<NodeId> members)
    {
        foreach (NodeId member in members)
        {
            cluster.Crash(member);
            cluster.Restart(member);
            cluster.Pass(6);
        }
    }

    public static RepairAnswer SkipAll(LocalCluster cluster, LogIndex index, string words) => cluster.Wait(cluster.Begin(
        cluster.UntilAny(s => s.Role == Role.Leader).Node,
        "skip all",
        stream => stream.SkipAllAsync(index, words),
        reason => new RepairAnswer(RepairOutcome.Unknown, reason)));

    public static void AssertBalance(this LocalCluster cluster, long expected)
    {
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy);
        cluster.AssertAllAppliedEqual();
        Assert.All(cluster.Running, m => Assert.Equal(expected, cluster.Ledger(m).Balance));
    }

    public static ClusterCall<RepairAnswer> BeginSkip(this LocalCluster cluster, LogIndex index, bool confirm = true) =>
        cluster.Begin(cluster.UntilAny(s => s.Role == Role.Leader).Node, "skip", s => s.SkipEntryAsync(index, confirm), Lost);

    public static RepairAnswer Skip(this LocalCluster cluster, LogIndex index, bool confirm = true) =>
        cluster.Wait(cluster.BeginSkip(index, confirm));

    public static ClusterCall<RepairAnswer> BeginRebuild(this LocalCluster cluster, NodeId member) =>
        cluster.Begin(member, "rebuild", s => s.RebuildAsync(), Lost);

    public static void Rebuild(this LocalCluster cluster, NodeId member)
    {
        RepairAnswer answer = cluster.Wait(cluster.BeginRebuild(member));
        Assert.True(answer.Outcome == RepairOutcome.Done, answer.Reason);
    }

    /// <summary>
    /// Runs a repair to its end, and then again up to each eighth of its steps. The scenario begins it on a new cluster with a fixed seed,
    /// calls its argument to run it that far, and injects the fault.
    /// </summary>
    public static void InterruptRepair(Action<Action<LocalCluster, ClusterCall<RepairAnswer>>> scenario)
    {
        long steps = 0;
        scenario((cluster, repair) =>
        {
            long start = cluster.Steps;
            Assert.Equal(RepairOutcome.Done, cluster.Wait(repair).Outcome);
            steps = cluster.Steps - start;
        });
        Assert.All(Enumerable.Range(1, 7), eighths => scenario((cluster, repair) =>
        {
            long end = cluster.Steps + (steps * eighths / 8);
            cluster.RunUntil(() => cluster.Steps >= end);
            Assert.False(repair.IsCompleted, $"The fault comes too late: {repair}");
        }));
    }

    private static RepairAnswer Lost(string reason) => new(RepairOutcome.Unknown, reason);
}
