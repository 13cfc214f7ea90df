using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Coordination;
using Akka.Event;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;
using RaftActors.Hosting;
using RaftActors.Hosting.Problems;

namespace RaftActors.Coordination;

/// <summary>Distributed locks with fencing tokens, for an actor system that is configured with <c>WithRaftLease</c>. Thread-safe.</summary>
/// <remarks>
/// A lock has one holder, also among callers in one process, and is not reentrant. Waiters on all nodes get it in their order of arrival.
/// </remarks>
public sealed class RaftLocks : IExtension
{
    private static readonly TimeSpan ShutdownLimit = TimeSpan.FromSeconds(2);

    private readonly ExtendedActorSystem _system;
    private readonly Lazy<IActorRef> _streamClient;
    private readonly Lazy<LockClient> _client;

    // A session holds a name only once. So if Akka gives one name to several shards on this node, the later ones use further sessions.
    private readonly ConcurrentDictionary<int, Lazy<LockClient>> _furtherClients = new();
    private readonly ConcurrentDictionary<ActorPath, LockClient> _namesakes = new();

    // The split brain resolver gets here while the cluster extension is being created, so nothing is started yet.
    private RaftLocks(ExtendedActorSystem system)
    {
        _system = system;
        Settings = CoordinationSettings.Read(system.Settings.Config);
        _streamClient = new Lazy<IActorRef>(StartStreamClient);
        _client = new Lazy<LockClient>(StartClient);
    }

    internal CoordinationSettings Settings { get; }

    internal LockClient Client => _client.Value;

    internal IReadOnlyList<string> VoterAddresses =>
        Settings.Voters.Count > 0 ? Settings.Voters : [.. RaftStreams.Get(_system).Settings.Nodes.Values];

    /// <summary>The locks of an actor system.</summary>
    /// <param name="system">The actor system.</param>
    /// <exception cref="RaftConfigurationException"><c>WithRaftLease</c> was not called.</exception>
    public static RaftLocks Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<RaftLocks, Provider>();
    }

    /// <summary>Waits until this caller holds the lock, however long another holder or an outage of the voters lasts.</summary>
    /// <param name="name">The lock's name, 1 to 1024 bytes in UTF-8.</param>
    /// <param name="cancellationToken">Stops waiting. The lock is then not held.</param>
    /// <exception cref="LeaseException">
    /// A limit is reached, the actor system is shutting down, or the call has waited for <see cref="RaftLeaseOptions.OperationTimeout"/>
    /// while the host is stopping.
    /// </exception>
    public async Task<RaftLock> AcquireAsync(string name, CancellationToken cancellationToken = default) =>
        (await AcquireAsync(name, wait: null, timeout: null, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock if it is free and nobody waits for it.</summary>
    /// <param name="name">The lock's name, 1 to 1024 bytes in UTF-8.</param>
    /// <param name="cancellationToken">Stops waiting. The lock is then not held.</param>
    /// <returns>Null if somebody else holds it or waits for it.</returns>
    /// <exception cref="LeaseTimeoutException">No answer within <see cref="RaftLeaseOptions.OperationTimeout"/>.</exception>
    /// <exception cref="LeaseException">A limit is reached, or the actor system is shutting down.</exception>
    public Task<RaftLock?> TryAcquireAsync(string name, CancellationToken cancellationToken = default) =>
        AcquireAsync(name, TimeSpan.Zero, Settings.OperationTimeout, cancellationToken);

    /// <summary>
    /// The fencing token of the lease under which a cluster singleton, a sharded entity or one of their descendants runs. Read it once,
    /// when the actor starts.
    /// </summary>
    /// <param name="actor">The actor, usually <c>Self</c>.</param>
    /// <exception cref="LeaseException">No lease guards the actor, or the lease has just been lost.</exception>
    public long GetFencingToken(IActorRef actor)
    {
        ArgumentNullException.ThrowIfNull(actor);
        return ClusterLeaseNames.Above(_system, actor.Path)
            .Select(lease => _namesakes.GetValueOrDefault(lease.Holder, Client).TokenOf(lease.Name))
            .FirstOrDefault(token => token is not null)
            ?? throw new LeaseException(
                $"This node holds no lease for {actor.Path}. It was lost, or the actor is no singleton or entity that uses RaftLease.");
    }

    /// <summary>Reports wrong addresses at the start instead of at the first use. No connection is opened.</summary>
    internal void CheckVoters() => _ = _streamClient.Value;

    /// <summary>The client for a shard whose lease has the same name as that of <paramref name="earlier"/> others on this node.</summary>
    internal LockClient ClientOfNamesake(ActorPath shard, int earlier) =>
        _namesakes[shard] = _furtherClients.GetOrAdd(earlier, _ => new Lazy<LockClient>(StartClient)).Value;

    /// <summary>The holder of a lock, and then the most recently renewed sessions.</summary>
    /// <param name="name">The lock.</param>
    /// <param name="prefix">What the owners of those sessions start with; null for actor systems with this one's name.</param>
    internal async Task<List<SessionInfo>> ListSessionsAsync(string name, string? prefix = null)
    {
        prefix ??= $"{_system.Provider.DefaultAddress.Protocol}://{_system.Name}@";
        return LockFormat.DecodeSessions(await AskAsync(new StreamQuery(LockFormat.EncodeQuery(name, prefix))).ConfigureAwait(false));
    }

    /// <summary>Ends a session that certainly nobody relies on, and returns how many locks that has freed.</summary>
    internal async Task<int> ExpireAsync(SessionInfo dead) =>
        LockFormat.DecodeCount(await ProposeAsync(new LockCommand.Expire(dead.Id, dead.RenewedAt)).ConfigureAwait(false));

    internal Task<byte[]> ProposeAsync(LockCommand command) => AskAsync(LockFormat.Encode(command));

    private Task<byte[]> AskAsync(object request) => _streamClient.Value.Ask<byte[]>(request, Settings.Timings.AnswerLimit);

    private async Task<RaftLock?> AcquireAsync(string name, TimeSpan? wait, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (LockClient.WhyInvalid(name) is { } reason)
        {
            throw Problem.Own(new ArgumentException(reason, nameof(name)));
        }

        cancellationToken.ThrowIfCancellationRequested();
        Claim claim = new(name, wait, timeout);
        RaftLock held = new(Client, claim, Settings.OperationTimeout);

        // A stopping host waits for its open requests, so a wait without a limit gets one.
        CancellationToken stopping = timeout is null && _system.TryGetExtension(out HostShutdown host) ? host.Stopping : default;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await using ConfiguredAsyncDisposable onStop =
            stopping.Register(() => limit.CancelAfter(Settings.OperationTimeout)).ConfigureAwait(false);
        try
        {
            return await Client.Acquire(claim).WaitAsync(limit.Token).ConfigureAwait(false) ? held : null;
        }
        catch (OperationCanceledException)
        {
            _ = Client.Release(claim);
            cancellationToken.ThrowIfCancellationRequested();
            throw Problem.Own(new LeaseException($"The lock '{name}' was not acquired, and the host is stopping."));
        }
        catch (LeaseException e)
        {
            Problem.Own(e);
            throw;
        }
    }

    /// <summary>It does not create the extension of the streams, which a node that is no voter does not have.</summary>
    internal static bool IsInCopy(ActorSystem system) => system.TryGetExtension(out RaftStreams streams) && streams.IsCopy;

    private LockClient StartClient()
    {
        HolderSession session = new(_system.Provider.DefaultAddress.ToString(), Settings.Timings) { IsInCopy = IsInCopy(_system) };
        LockClient client = new(session, AskAsync, Logging.GetLogger(_system, typeof(RaftLocks)));

        // After singletons and shards have been handed over, and before this node's voter stops.
        CoordinatedShutdown.Get(_system).AddTask(CoordinatedShutdown.PhaseClusterShutdown, "raft-locks-close", async () =>
        {
            await client.CloseAsync(ShutdownLimit).ConfigureAwait(false);
            return Done.Instance;
        });
        _ = _system.WhenTerminated.ContinueWith(_ => client.CloseAsync(TimeSpan.Zero), TaskScheduler.Default);
        LockMeter.Observe(client, _system);
        return client;
    }

    private IActorRef StartStreamClient()
    {
        if (_system.Provider.DefaultAddress.Port is null)
        {
            throw NoVoters();
        }

        IReadOnlyList<string> voters = VoterAddresses;
        StreamClientOptions options = new() { Stream = LockStateMachine.StreamId, Members = voters, Timeout = Settings.Timings.Attempt };
        _system.SystemActorOf(Props.Create(() => new WakeUpActor(_client)), WakeUp.Receiver);
        try
        {
            return _system.SystemActorOf(StreamClient.Props<byte[]>(_system, options), "raft-locks");
        }
        catch (ArgumentException e)
        {
            throw voters.Count == 0 ? NoVoters() : new RaftConfigurationException(
                nameof(RaftLeaseOptions.Voters), string.Join(", ", voters), "each must be host:port or akka.tcp://system@host:port", e);
        }
    }

    private static RaftConfigurationException NoVoters() => new(
        nameof(RaftLeaseOptions.Voters),
        null,
        "WithRaftLease needs either WithRaft, which makes this node a voter, or the addresses of the voters and WithRemoting");

    private sealed class Provider : ExtensionIdProvider<RaftLocks>
    {
        public override RaftLocks CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
