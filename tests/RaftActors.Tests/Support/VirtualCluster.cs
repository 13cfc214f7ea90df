using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Configuration;
using RaftActors.Remoting;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Support;

/// <summary>
/// A <see cref="LocalCluster"/> of <see cref="RecordingStateMachine"/>s whose specs call <see cref="RaftStream"/> directly. Actors run
/// and time passes only while the spec waits, so the load on the machine cannot change the result. Use it from synchronous tests.
/// </summary>
internal sealed class VirtualCluster : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(0.5);

    private readonly SortedDictionary<NodeId, VirtualNode> _nodes = [];
    private readonly LocalCluster.Entered _entered;

    /// <summary>Starts the members and waits for their recovery. The seed is fixed unless RAFT_SEED gives another.</summary>
    /// <param name="settings">HOCON for the stream; everything else has its production default.</param>
    /// <param name="system">HOCON for the actor systems.</param>
    /// <param name="members">How many voters.</param>
    /// <param name="observers">Creates the observer of a member.</param>
    /// <param name="prepare">Called with each new state machine.</param>
    public VirtualCluster(
        string settings = "",
        string? system = null,
        int members = 3,
        Func<NodeId, IStreamObserver>? observers = null,
        Action<RecordingStateMachine>? prepare = null)
    {
        Local = new LocalCluster(new LocalClusterOptions
        {
            Members = members,
            Seed = (ulong)TestSeed.Or(1),
            Settings = ConfigurationFactory.ParseString(settings),
            SystemConfig = system is null ? null : ConfigurationFactory.ParseString(system),
            Observer = observers,

            // Equal delays keep frames in order, as TCP does.
            Network = new LocalNetworkOptions { MinDelay = Latency, MaxDelay = Latency },
            StateMachine = _ =>
            {
                RecordingStateMachine machine = new();
                prepare?.Invoke(machine);
                return machine;
            },
        });
        Members = [.. Local.Members.Select(id => Local.AsMember(id))];
        foreach (Member member in Members)
        {
            Attach(member.Id);
        }

        // Continuations of the tasks that the spec completes or cancels then run inline, not on the test framework's threads.
        _entered = Local.Enter();
    }

    public LocalCluster Local { get; }

    public StreamId Stream { get; } = LocalCluster.Stream;

    /// <summary>The founding members.</summary>
    public ImmutableArray<Member> Members { get; }

    /// <summary>The running nodes.</summary>
    public IEnumerable<VirtualNode> Nodes => _nodes.Values;

    public VirtualNode this[NodeId id] => _nodes[id];

    /// <summary>
    /// Waits, with virtual time stopped, for a task that the actors have already answered but that completes on the thread pool.
    /// </summary>
    public static void Join(Task task) => task.WaitAsync(Limit).GetAwaiter().GetResult();

    public VirtualNode Start(NodeId id)
    {
        Local.Restart(id);
        return Attach(id);
    }

    /// <summary>Starts an empty node with the next ID, which waits to be added.</summary>
    public Member StartJoining() => Local.AsMember(Attach(Local.StartNode()).Id);

    /// <summary>Shuts a node down gracefully.</summary>
    public void Stop(NodeId id)
    {
        Local.Stop(id);
        _nodes.Remove(id);
    }

    public VirtualNode Restart(NodeId id)
    {
        Stop(id);
        return Start(id);
    }

    /// <summary>Waits for a leader that is ready to serve and is not <paramref name="other"/>.</summary>
    public VirtualNode Leader(VirtualNode? other = null) => Until(
        () => Nodes.FirstOrDefault(n => n != other && n.Status() is { Role: Role.Leader, IsReady: true }), leader => leader is not null)!;

    /// <summary>Waits for a follower that knows the leader.</summary>
    public VirtualNode Follower()
    {
        VirtualNode leader = Leader();
        VirtualNode follower = Nodes.First(n => n != leader);
        follower.Until(s => s.Leader == leader.Id);
        return follower;
    }

    /// <summary>Waits until every running node has applied its whole log and all have the same state.</summary>
    public void Converged() => Until(
        () => Nodes.Select(n => n.Status()).ToArray(),
        all => all.All(s => s.AppliedIndex == s.LastEntry.Index) && all.DistinctBy(s => (s.AppliedIndex, s.StateHash)).Count() == 1);

    /// <summary>Delivers only the frames that pass, until the network is healed.</summary>
    public void Filter(Func<NodeId, NodeId, PeerFrame, bool> passes) =>
        Local.Network.Rewrite = (from, to, frame) => passes(from, to, frame) ? frame : null;

    public void Isolate(NodeId id) => Local.Isolate(id);

    public void Heal()
    {
        Filter((_, _, _) => true);
        Local.HealNetwork();
    }

    public void Advance(TimeSpan time) => Local.Advance(time);

    /// <summary>Runs the cluster until an actor completes the task. For a task that wraps such a task, see <see cref="Join"/>.</summary>
    public void Wait(Task task, [CallerArgumentExpression(nameof(task))] string what = "")
    {
        Until(() => task.IsCompleted, what);
        task.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Wait(Task, string)"/>
    public T Wait<T>(Task<T> task, [CallerArgumentExpression(nameof(task))] string what = "")
    {
        Wait((Task)task, what);
        return task.Result;
    }

    /// <summary>Starts all requests before it waits for the first.</summary>
    public T[] WaitAll<T>(IEnumerable<Task<T>> requests) => [.. requests.ToArray().Select(request => Wait(request))];

    /// <summary>Runs the cluster until the condition holds, which is checked after every message.</summary>
    public void Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        Local.RunUntil(condition, Limit, what);
        Assert.True(Local.ForeignWork == 0, "Another thread has sent a message to the cluster, so this run is not repeatable.");
    }

    /// <summary>Returns the first value read that satisfies the condition. Reading may run the cluster.</summary>
    public T Until<T>(Func<T> read, Func<T, bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        TimeSpan deadline = Local.Now + Limit;
        T value;
        while (!condition(value = read()))
        {
            if (Local.Now > deadline)
            {
                throw Local.Error($"Not true within {Limit}: {what}\nLast value: {value}");
            }

            Advance(TimeSpan.FromMilliseconds(10));
        }

        return value;
    }

    public void Dispose()
    {
        _entered.Dispose();
        Local.Dispose();
    }

    private VirtualNode Attach(NodeId id)
    {
        // Recovery only reads, which takes no virtual time.
        Advance(TimeSpan.Zero);
        return _nodes[id] = new VirtualNode(this, Local.MemberOf(id));
    }
}
