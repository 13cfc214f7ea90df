using RaftActors.Protocol;
using RaftActors.TestKit.Local;
using RaftActors.TestKit.Tests.Replicas;
using RaftActors.Tests.Shared;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>A cluster just before one member's <see cref="Operation"/>, with unsynced batches, a session, keys and a timer.</summary>
internal sealed class Scene : IDisposable
{
    private readonly Operation _operation;
    private readonly NodeId _leader;
    private readonly NodeId _follower;

    private Scene(Operation operation, ulong seed)
    {
        _operation = operation;
        bool isAlone = operation is Operation.Compact or Operation.Move;
        Registers = new RegisterCluster(seed, members: isAlone ? 1 : 3, isInMemory: operation == Operation.Move);
        _leader = Cluster.Serving();
        _follower = isAlone ? _leader : Cluster.Follower();
        Victim = operation is Operation.Lead or Operation.Send ? _leader : _follower;
    }

    public RegisterCluster Registers { get; }

    public LocalCluster Cluster => Registers.Cluster;

    public NodeId Victim { get; }

    public StoreDisk Disk => Registers.DiskOf(Victim);

    public LocalJournalStore Journal => Cluster.MemberOf(Victim).Store;

    public string Folder => Registers.FolderOf(Victim);

    /// <summary>
    /// Plays the operation with a fault at its first step, then in a new cluster at its second, and so on until no step is left. Every
    /// seed gives another order of the steps.
    /// </summary>
    /// <param name="operation">What the victim does.</param>
    /// <param name="play">Gets the number of the step. It returns that step's name, or null if there were not so many.</param>
    /// <returns>The names of the steps.</returns>
    public static List<string> AtEveryStep(Operation operation, Func<Scene, int, string?> play)
    {
        ulong seed = (ulong)TestSeed.Or(1);
        List<string> steps = [];
        while (true)
        {
            using Scene scene = new(operation, seed);
            try
            {
                scene.Prepare();
                string? step = play(scene, steps.Count);
                scene.AssertRecovered();
                if (step is null)
                {
                    return steps;
                }

                steps.Add(step);
            }
            catch (Exception e) when (e is not LocalClusterException)
            {
                throw scene.Cluster.Error($"step {steps.Count}, after {string.Join(", ", steps.TakeLast(3))}: {e.Message}", e);
            }
        }
    }

    /// <summary>Runs the operation, including the deletion of its copies, or until the turn in which it is interrupted has ended.</summary>
    public void Play(Func<bool> isInterrupted)
    {
        switch (_operation)
        {
            case Operation.Compact:
                Cluster.BeginTakeSnapshot(Victim);
                break;
            case Operation.Send or Operation.Install:
                Cluster.HealNetwork();
                break;
            case Operation.Rebuild:
                Cluster.BeginRebuild(Victim);
                break;
            case Operation.Refetch:
                Cluster.Restart(Victim);
                break;
            case Operation.Move:
                Cluster.Restart(Victim);
                Cluster.RunUntil(() => isInterrupted() || Cluster.Leader is not null);
                break;
        }

        Registers.BeginWrites(_leader);
        Cluster.TryRunUntil(isInterrupted, TimeSpan.FromSeconds(_operation <= Operation.Compact ? 0.5 : 2));
    }

    public void Dispose() => Registers.Dispose();

    private void Prepare()
    {
        Registers.Write();
        Registers.Compact(Cluster.Members);
        if (_operation is Operation.Send or Operation.Install)
        {
            Cluster.Isolate(_follower);
            Registers.Write();
            Registers.Compact(Cluster.Members.Except([_follower]));
        }

        Registers.Write();
        if (_operation == Operation.Refetch)
        {
            Cluster.Crash(Victim);
            Directory.Delete(Path.Combine(Folder, "store"), recursive: true);
        }

        if (_operation == Operation.Move)
        {
            Cluster.Crash(Victim);
            Registers.IsInMemory = false;
        }
    }

    private void AssertRecovered()
    {
        Registers.AssertExactlyOnce(Victim);

        // No fault may make a member take its own store for that of another history, or go on with one whose sync has failed.
        Assert.Equal(["lock", "store"], Directory.GetFileSystemEntries(Folder).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.False(File.Exists(Path.Combine(Folder, "store", ListStore.Doubtful)), "The store is used although a sync has failed.");
        for (int waited = 0; Cluster.Members.Any(member => Registers.BlocksOf(member) > 0); waited++)
        {
            Assert.True(waited < 20, "A copy of the state is never deleted.");
            Cluster.Pass(0.5);
        }
    }
}
