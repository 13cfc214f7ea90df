using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Protocol;

namespace RaftActors.Tests.Shared;

/// <summary>
/// Nodes in this process, in real time: their ports, data folders, logs and lifetime. This class starts plain actor systems, and
/// <c>HostCluster</c> starts .NET hosts. Prefer a <c>LocalCluster</c> unless sockets, files or threads matter.
/// </summary>
/// <param name="founders">Nodes 1 to this number are the first members. Higher ones join.</param>
[SuppressMessage("Performance", "CA1852", Justification = "Only some of the projects that compile this file derive from it.")]
internal class InProcessCluster(int founders) : IAsyncDisposable
{
    public const string SystemName = "app";

    /// <summary>
    /// No pause of the process deposes the leader or fails a request. <see cref="ElectAsync()"/> saves the wait for the first election.
    /// The stop timeout is short because nodes mostly stop together, and their leader would wait for a successor in vain.
    /// </summary>
    public const string Steady =
        "raft-actors.stream-defaults { election-timeout-min = 5s, election-timeout-max = 6s, client-timeout = 30s, stop-timeout = 200ms }";

    /// <summary>For tests that wait for many elections. They must expect one at any moment, and retry their writes.</summary>
    public const string QuickElections =
        "raft-actors.stream-defaults { election-timeout-min = 400ms, election-timeout-max = 800ms, quiesce-after = 1s }";

    /// <summary>For tests of the timeouts that users get. They too must expect an election at any moment.</summary>
    public const string ProductDefaults = "";

    /// <summary>The <see cref="Log"/> takes the place of Akka's loggers.</summary>
    protected const string Logging = "akka { loglevel = INFO, loggers = [], stdout-loglevel = OFF }";

    private const int FirstOutsider = 1000;

    private readonly TestLog _testLog = TestLog.Current;
    private readonly ConcurrentDictionary<int, int> _ports = new();
    private readonly ConcurrentDictionary<int, (Func<ActorSystem> System, Func<Task> Stop)> _running = new();
    private readonly Lazy<TemporaryFolder> _folder = new();
    private int _outsiders;

    /// <summary>The name of every actor system.</summary>
    public string Name { get; init; } = SystemName;

    public string HostName { get; init; } = "127.0.0.1";

    public string Timeouts { get; init; } = Steady;

    /// <summary>HOCON for every node. It overrides <see cref="Timeouts"/>.</summary>
    public string Settings { get; init; } = "";

    /// <summary>The journal of a system of <see cref="StartSystem"/> whose settings name none.</summary>
    public string Journal { get; init; } = "akka.persistence.journal.plugin = akka.persistence.journal.inmem";

    /// <summary>A folder with existing data, in a subfolder for each node; null for <see cref="Folder"/>.</summary>
    public string? Data { get; init; }

    /// <summary>Created on first use.</summary>
    public TemporaryFolder Folder => _folder.Value;

    /// <summary>What all nodes have logged, from level Info.</summary>
    public ConcurrentQueue<LogEvent> Log { get; } = new();

    public IEnumerable<int> Founders => Enumerable.Range(1, founders);

    public ImmutableArray<Member> Members => [.. Founders.Select(Voter)];

    public IEnumerable<int> Running => _running.Keys.Where(node => node < FirstOutsider).Order();

    /// <summary>A node keeps its port when it restarts.</summary>
    public int Port(int node) => _ports.GetOrAdd(node, _ => NextPort());

    /// <summary>Gives the node another port for its next start.</summary>
    public void Move(int node) => _ports.TryRemove(node, out _);

    public string Address(int node) => $"{HostName}:{Port(node)}";

    public Member Voter(int node) => new(new NodeId((uint)node), MemberKind.Voter, Address(node));

    public string DataOf(int node) => Path.Combine(Data ?? Folder.Path, $"{node}");

    public ActorSystem System(int node) => _running[node].System();

    /// <summary>A number for a client or a tool. It stops with the cluster, but is not among the <see cref="Running"/> nodes.</summary>
    public int NewOutsider() => FirstOutsider + Interlocked.Increment(ref _outsiders);

    /// <summary>A port that no node has: for a client, a proxy, or an address at which nobody listens.</summary>
    public int NewPort() => Port(NewOutsider());

    /// <summary>Starts an actor system that listens at the node's address.</summary>
    /// <param name="config">It overrides <see cref="Settings"/>.</param>
    /// <param name="setup">Makes the system's setup from its whole configuration.</param>
    public ActorSystem StartSystem(int node, Config? config = null, Func<Config, ActorSystemSetup>? setup = null)
    {
        Config whole = ConfigurationFactory.ParseString(Logging).WithFallback(config ?? Config.Empty).WithFallback($$"""
            akka.coordinated-shutdown.exit-clr = off
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "{{HostName}}", port = {{Port(node)}} }
            akka.remote.retry-gate-closed-for = 200ms
            """).WithFallback(Settings).WithFallback(Timeouts).WithFallback(Journal);
        ActorSystem system = setup is null ? ActorSystem.Create(Name, whole) : ActorSystem.Create(Name, setup(whole));
        Watch(node, system);
        Add(node, () => system, system.Terminate);
        return system;
    }

    /// <summary>Starts a founder's member of a stream on a running node.</summary>
    public Task<RaftStream> StartStreamAsync(int node, StreamId stream, Func<IStateMachine> machine) =>
        RaftStreams.Get(System(node)).StartStreamAsync(new StreamDefinition
        {
            Id = stream,
            NodeId = new NodeId((uint)node),
            Members = Members,
            StateMachine = machine,
        });

    /// <summary>Gives every stream of the running nodes a leader, and waits until all their members are ready.</summary>
    public Task ElectAsync() => ElectAsync(Running.Select(System));

    /// <summary>Stops these nodes together, if they run.</summary>
    public virtual Task StopAsync(params int[] nodes) =>
        Task.WhenAll(nodes.Select(node => _running.TryRemove(node, out var running) ? running.Stop() : Task.CompletedTask));

    public Task StopAllAsync() => StopAsync([.. _running.Keys]);

    public bool HasLogged(string text, LogLevel atLeast = LogLevel.InfoLevel) =>
        Log.Any(line => line.LogLevel() >= atLeast && $"{line.Message} {line.Cause?.Message}".Contains(text, StringComparison.Ordinal));

    public Task LoggedAsync(string text) => Poll.UntilAsync(() => HasLogged(text), what: $"the log has '{text}'");

    public Task WarnedAsync(string text) => Poll.UntilAsync(() => HasLogged(text, LogLevel.WarningLevel), what: $"a warning has '{text}'");

    public virtual async ValueTask DisposeAsync()
    {
        await StopAllAsync();
        if (_folder.IsValueCreated)
        {
            Folder.Dispose();
        }
    }

    protected static Task ElectAsync(IEnumerable<ActorSystem> systems) => Task.WhenAll(systems
        .Select(RaftStreams.Get)
        .SelectMany(streams => streams.Streams.Select(id => streams.GetStream(id)))
        .GroupBy(member => member.Id)
        .Select(members => Elections.ElectAsync([.. members])));

    protected virtual int NextPort() => FreePort.Next();

    protected void Add(int node, Func<ActorSystem> system, Func<Task> stop)
    {
        if (!_running.TryAdd(node, (system, stop)))
        {
            throw new InvalidOperationException($"Node {node} is already running.");
        }
    }

    protected void Watch(int node, ActorSystem system) => _testLog.Watch($"node {node}", system, Log.Enqueue);

    protected void Record(int node, LogEvent line)
    {
        _testLog.Add($"node {node}", line);
        Log.Enqueue(line);
    }
}
