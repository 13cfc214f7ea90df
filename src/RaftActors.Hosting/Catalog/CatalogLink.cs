using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using Akka.Event;
using RaftActors.Administration;
using RaftActors.Configuration;
using RaftActors.Features.Versions;
using RaftActors.Hosting.Leaders;
using RaftActors.Hosting.Problems;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Client.Sessions;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Operations.Requests;

namespace RaftActors.Hosting.Catalog;

/// <summary>This node's member of a catalog's stream, for the parts that read and write it. Thread-safe.</summary>
/// <remarks>It hides the runtime's internals from those parts. <c>CatalogBoundarySpec</c> lists what they still use themselves.</remarks>
internal sealed class CatalogLink(ActorSystem system, string name, RaftCatalogOptions options)
{
    private readonly TaskCompletionSource<RaftStream> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<uint, string> _firstAddresses = new();
    private RetryHandle? _client;

    public ActorSystem System => system;

    public string Name => name;

    public RaftCatalogOptions Options => options;

    public uint FirstId { get; } = options.FirstIdOf(name);

    public CatalogView View { get; } = new();

    /// <summary>The names of the durable readers of its streams. Complete before the host starts.</summary>
    public List<string> Readers { get; } = [];

    public ILoggingAdapter Log { get; } = Logging.GetLogger(system, typeof(CatalogLink));

    public NodeCapacities Capacities => LazyInitializer.EnsureInitialized(ref field, () => new NodeCapacities(this));

    public RaftStreams Streams => field ??= RaftStreams.Get(system);

    public bool IsShuttingDown => Streams.IsShuttingDown;

    public uint Self => Streams.Settings.NodeId.Value;

    public TimeSpan Now => system.Scheduler.MonotonicClock;

    /// <summary>The least time between two passes over all streams. It grows with their number, which bounds the passes' cost.</summary>
    public TimeSpan PassInterval => TimeSpan.FromMilliseconds(5 + (View.State.Streams.Count / 20));

    public Task<RaftStream> Started => _started.Task;

    /// <summary>The catalog's stream lacks its quorum because a deployment adds or removes it.</summary>
    public bool AwaitsRollout => Started.IsCompleted && Started.Result.Link.Status.AwaitsRollout;

    /// <summary>Which node has which reader, as far as the nodes have told each other.</summary>
    public IEnumerable<(NodeId Node, string Name)> KnownReaders =>
        from stream in Streams.All
        where stream.Definition.IsCatalog && stream.Definition.Name == name
        from known in stream.Link.Status.Work.Jobs.Known
        let reader = LeaderServiceKey.ReaderIn(known.Job)
        where reader is not null
        select (known.Member, reader);

    /// <summary>Cancelled <c>stop-timeout</c> after the host has begun to stop.</summary>
    public CancellationToken EndOfWaits() => WatchLimit.Of(system).Next(null);

    public static TimeSpan ElectionTimeoutOf(RaftStream stream) => stream.Link.Settings.ElectionTimeoutMax;

    /// <inheritdoc cref="RaftStream.TryVacate"/>
    public static bool TryVacate(RaftStream stream, IEnumerable<uint> leaving) =>
        stream.TryVacate([.. leaving.Select(id => new NodeId(id))]);

    /// <summary>Lets a service that has deleted its own stream go on writing to others.</summary>
    public static void OnDeleted(uint id) => JobRun.Current?.OnDeleted(new StreamId(id));

    public static Exception DiskFull(string reason) => new ProposalFailedException(new ProposalRefused(RefusalCode.DiskFull, reason));

    public static Exception NotDeployed(string? reason) =>
        new ProposalFailedException(new NotLeader(NodeId.None, null) { Reason = reason });

    public static Exception OutOfFiles(string reason) => new RaftActorsException(reason, new OutOfFilesException(reason));

    /// <summary>Makes the catalog known to the runtime, before its stream starts.</summary>
    /// <param name="sample">A state machine of its streams, to learn the build from. It is shut down.</param>
    /// <param name="whyNotReady">Null once this node has started its replicas.</param>
    /// <param name="beginDrain">See <see cref="LocalCatalog.BeginDrain"/>.</param>
    /// <exception cref="RaftConfigurationException">A stream or another catalog has one of this catalog's ids.</exception>
    public void Register(IStateMachine sample, Func<string?> whyNotReady, Func<NodeId, Task<int>> beginDrain)
    {
        Build build = sample is ITypedMachine typed
            ? new Build(sample.StateMachineVersion, LogRules.CurrentFormat, typed.Finalized.Schema.Bytes)
            : new Build(sample.StateMachineVersion, 0, []);
        bool isOnDisk = sample is ITypedMachine { Store: not null };
        bool lacksImport = sample is ITypedMachine { Store: not null, Movable: null };
        sample.OnShutdown();
        CatalogKey key = CatalogKey.Of(name, FirstId);
        Streams.Environment.Absent.Add(name);
        LocalCatalogs catalogs = Streams.Environment.Catalogs;
        catalogs.Add(new LocalCatalog(key, build, whyNotReady, IsDrained, beginDrain)
        {
            IsOnDisk = isOnDisk,
            MayHold = id => View.State is var state && (id.Value >= state.NextId || state.Find(id.Value)?.IsHeldBy(Self) == true),
            WhyUnfit = finalized => lacksImport && WrongKindOfStateException.IsBuildInMemory(finalized.Version, finalized.Schema)
                ? WrongKindOfStateException.NeedsMove
                : null,
            ReadersOf = stream => [.. Readers.Select(reader => ReaderMeasure.ProgressOf(stream, reader))],
        });

        // Streams of the HOCON configuration may still be starting.
        foreach (StreamId id in Streams.Settings.Streams.Select(s => s.Id).Union(Streams.Streams).Where(key.Contains))
        {
            catalogs.CheckRange(id, Streams.TryGetStream(id, out RaftStream? running) ? running.Definition.Label : id.ToString(), null);
        }

        bool IsDrained(NodeId node) =>
            View.State is var state && state.Nodes.GetValueOrDefault(node.Value) is { IsDraining: true }
            && state.RemainingOn(node.Value) == 0;
    }

    /// <summary>Its commands delete and move streams, so remote clients must not send any.</summary>
    public StreamDefinition DefineOwnStream(RaftSettings settings) =>
        new RaftStreamOptions { Join = options.Join && !TestNode.IsIn(system) }
            .Define(name, settings, () => new CatalogStateMachine(View.Publish)) with
        {
            IsCatalog = true,
            WhyClosedToClients = $"{name} is a catalog: clients cannot change it",
        };

    /// <summary>The term in which a replica leads, also if its state machine has stopped; zero while it does not lead.</summary>
    public static Term ElectedTermOf(RaftStream replica) => replica.Link.Status.Leading.Elected;

    /// <summary>Its message, with what its inner exceptions add.</summary>
    public static string Describe(Exception exception) => exception.FullMessage();

    /// <summary>Marks a replica as one that this catalog has placed, in the given state.</summary>
    public StreamDefinition AsPlaced(StreamDefinition replica, CatalogState state) =>
        replica with
        {
            Catalog = name,
            Readers = [.. Readers],
            CatalogIndex = new LogIndex(state.Index),
            StartsAtDate = FencingTokens.StartsAtDate(state, replica.Id.Value),
        };

    /// <summary>Starts a replica. Neither the node's readiness nor the replica's deletion may wait for one that hangs.</summary>
    /// <exception cref="RaftActorsException">It has failed, or its state machine hangs. In that case the start continues.</exception>
    public async Task<RaftStream> StartReplicaAsync(StreamDefinition replica, CancellationToken stopping)
    {
        Task<RaftStream> start = Streams.StartStreamAsync(replica, stopping);
        while (!start.IsCompleted)
        {
            if (Streams.TryGetStream(replica.Id, out RaftStream? starting) && starting.Link.CurrentCall is { IsHung: true } call)
            {
                _ = start.ContinueWith(static done => done.Exception, TaskScheduler.Default);
                throw new RaftActorsException($"it is still starting: {call}");
            }

            Task waited = start.WaitAsync(TimeSpan.FromSeconds(1), CancellationToken.None);
            await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await start.ConfigureAwait(false);
    }

    /// <param name="stream">The catalog's own stream.</param>
    /// <param name="onFinished">Gets the reason when the stream has stopped or failed for good.</param>
    /// <param name="stopping">Until then, each change of leadership on this node wakes those who wait for the <see cref="View"/>.</param>
    public void OnStarted(RaftStream stream, Action<string?> onFinished, CancellationToken stopping)
    {
        _client = RetryActor.StartPinned(system, stream);
        _started.SetResult(stream);
        IActorRef listener = LeaderListener.Subscribe(system, _ => View.Pulse());
        stopping.Register(() => listener.Tell(PoisonPill.Instance));
        RequestGate gate = stream.Link.Gate;
        gate.Finished.Register(() => onFinished(gate.WhyFinished));
    }

    /// <summary>The configured address comes first, unless the membership has changed it since this node started.</summary>
    public Member MemberOf(CatalogNode node)
    {
        NodeId id = new(node.Id);
        return new(id, MemberKind.Voter, HasMoved(node) ? node.Address : Streams.Settings.Nodes.GetValueOrDefault(id) ?? node.Address);
    }

    /// <summary>An operator has given the node another address since this node started.</summary>
    public bool HasMoved(CatalogNode node) => _firstAddresses.GetOrAdd(node.Id, node.Address) != node.Address;

    /// <summary>Null if another node does not answer in time.</summary>
    public async Task<NodeCapacity?> AskCapacityAsync(CatalogNode node, TimeSpan timeout) =>
        await AskAsync(node, $"{AdminVerbs.Capacity} {FirstId}", timeout).ConfigureAwait(false) is not { } reply ? null
        : reply.Accepted ? NodeCapacity.FromLines(reply.Lines)
        : NodeCapacity.Unlimited;

    /// <summary>Null unless the node leads the stream, or runs one of its readers.</summary>
    public async Task<ReaderPositions?> AskReadersAsync(CatalogNode node, uint stream, TimeSpan timeout) =>
        await AskAsync(node, $"{AdminVerbs.Readers} {stream}", timeout).ConfigureAwait(false) is { Accepted: true, Lines: [_, ..] lines }
            ? ReaderPositions.FromLines(lines)
            : null;

    /// <summary>A linearizable read. Retries until it is cancelled.</summary>
    /// <exception cref="QueryFailedException">The actor system has stopped.</exception>
    public async Task<CatalogState> ReadAsync(CancellationToken cancellationToken) =>
        await SendAsync<ReadAnswer>(CallKind.Barrier, default, cancellationToken).ConfigureAwait(false) is ReadFailed failed
            ? throw new QueryFailedException(failed)
            : View.State;

    /// <summary>Returns a state that includes the command. Retries until it is cancelled.</summary>
    /// <exception cref="CommandRejectedException">The catalog refused it.</exception>
    /// <exception cref="ProposalFailedException">The actor system has stopped, or the stream will never take the command.</exception>
    public async Task<CatalogState> WriteAsync(CatalogCommand command, CancellationToken cancellationToken)
    {
        byte[] entry = CatalogStateMachine.Encode(command);
        ProposalAnswer answer = await SendAsync<ProposalAnswer>(CallKind.IdempotentCommand, entry, cancellationToken).ConfigureAwait(false);
        return await AppliedAsync(answer as ProposalCommitted ?? throw new ProposalFailedException(answer), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>One attempt, for a command that its sender plans again if it is lost.</summary>
    /// <exception cref="CommandRejectedException">The catalog refused it.</exception>
    public async Task TryWriteAsync(CatalogCommand command, ProposeOptions how, CancellationToken cancellationToken)
    {
        RaftStream stream = await Started.WaitAsync(cancellationToken).ConfigureAwait(false);
        if (await stream.ProposeAsync(CatalogStateMachine.Encode(command), how, cancellationToken).ConfigureAwait(false)
            is ProposalCommitted committed)
        {
            await AppliedAsync(committed, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<AdminReply?> AskAsync(CatalogNode node, string verb, TimeSpan timeout)
    {
        string address = MemberOf(node).Address;
        try
        {
            return node.Id == Self ? await AdminVerbs.RunAsync(Streams, verb).ConfigureAwait(false)
                : !PeerAddress.IsValid(address) ? new AdminReply(false, [])
                : await system.ActorSelection($"{PeerAddress.Resolve(address, Streams.ActorSystem.Provider.DefaultAddress)}/user/raft")
                    .Ask<AdminReply>(new AdminRequest(verb), timeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<TAnswer> SendAsync<TAnswer>(CallKind kind, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        await Started.WaitAsync(cancellationToken).ConfigureAwait(false);
        AwaitedCall<TAnswer> call = new(kind, data) { Deadline = TimeSpan.MaxValue };
        return await _client!.SendAsync(call, cancellationToken).ConfigureAwait(false);
    }

    private async Task<CatalogState> AppliedAsync(ProposalCommitted committed, CancellationToken cancellationToken)
    {
        CatalogState state = await View.UntilAsync(s => s.Index >= committed.Index.Value, cancellationToken).ConfigureAwait(false);
        return committed.Result.IsEmpty
            ? state
            : throw Problem.Own(new CommandRejectedException(Encoding.UTF8.GetString(committed.Result.Span)));
    }
}
