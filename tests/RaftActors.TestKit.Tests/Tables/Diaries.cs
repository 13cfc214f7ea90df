using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>Steps that the tests of this folder share.</summary>
internal static class Diaries
{
    public const string NoReserve = "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0";

    public static LocalCluster Open(ulong seed, string settings = "", int members = 3) =>
        Clusters.Start(seed, _ => new Diary(), settings, members);

    public static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    public static Diary Diary(this LocalCluster cluster, NodeId member) => cluster.TypedStateMachine<Diary>(member);

    public static T Do<T>(this LocalCluster cluster, ICommand<T> command) => cluster.Propose(cluster.Serving(), command);

    /// <summary>Schedules a line with the key as its text, and returns when it is due.</summary>
    public static DateTimeOffset Remind(this LocalCluster cluster, string key, double seconds) =>
        cluster.Do(new Remind(key, new Write(key), Seconds(seconds))) + Seconds(seconds);

    public static void AssertLines(this LocalCluster cluster, params string[] expected)
    {
        cluster.AssertAllAppliedEqual();
        Assert.All(cluster.Running, m => Assert.Equal(expected, cluster.Diary(m).Texts));
        Assert.All(cluster.Running, m => Assert.Equal(cluster.Diary(cluster.Running[0]).Written, cluster.Diary(m).Written));
    }

    public static void SnapshotAll(this LocalCluster cluster)
    {
        cluster.AssertAllAppliedEqual();
        Assert.All(cluster.Running, m => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(m)));
    }

    public static void RestartAll(this LocalCluster cluster, double downSeconds = 0)
    {
        cluster.Running.ToList().ForEach(m => cluster.Crash(m));
        cluster.Pass(downSeconds);
        cluster.Members.ToList().ForEach(cluster.Restart);
        cluster.Serving();
    }

    public static RaftStream<TCommand> Typed<TCommand>(this LocalCluster cluster, NodeId member)
        where TCommand : notnull
    {
        cluster.Status(member);
        return cluster.MemberOf(member).Stream!.Typed<TCommand>(cluster.MemberOf(member).Run!.System!);
    }

    /// <summary>Runs the cluster until a task has ended whose continuations are on the thread pool.</summary>
    public static async Task FinishAsync(this LocalCluster cluster, Task task)
    {
        using CancellationTokenSource limit = new(Seconds(30));
        while (!task.IsCompleted)
        {
            cluster.Pass(0.02);
            await Task.WhenAny(task, Task.Delay(1));
            limit.Token.ThrowIfCancellationRequested();
        }

        await task;
    }

    public static async Task<T> FinishAsync<T>(this LocalCluster cluster, Task<T> task)
    {
        await cluster.FinishAsync((Task)task);
        return await task;
    }
}
