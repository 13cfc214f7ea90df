using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Network.Remoting;
using RaftActors.Internal.Operations.Admission;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.Internal.Operations.Purge;
using RaftActors.Internal.Operations.Requests;
using RaftActors.Internal.Operations.Restoring;
using RaftActors.Internal.Operations.State;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors;

/// <summary>The streams of one actor system: start, stop, find them. Thread-safe.</summary>
public sealed partial class RaftStreams : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<StreamId, RaftStream> _streams = new();

    // All of them; above, the first of each stream.
    private readonly ConcurrentDictionary<(StreamId Stream, NodeId Member), RaftStream> _members = new();

    // The starts of the streams in raft-actors.streams, by name. Only the constructor adds to it.
    private readonly Dictionary<string, Task<RaftStream>> _configuredStarts = [];
    private readonly PeerTraffic _traffic = new();
    private readonly IPeerTransport _transport;
    private readonly RaftClock _clock;
    private readonly StreamDatabases _databases;
    private readonly NodeAdmission _admission;
    private readonly RolloutWatch _rollout;
    private readonly CopyState _copy;
    private readonly TaskCompletionSource _supervisorEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _stopping;
    private volatile bool _isShuttingDown;
    private uint _nodeId;
    private bool _isMemoryChecked;

    internal RaftStreams(ExtendedActorSystem system)
    {
        _system = system;
        HostOperations operations = new(this);
        _rollout = new RolloutWatch(this, operations);
        _log = Logging.GetLogger(system, this);
        try
        {
            SystemDefaults.AddWithStoresTo(system);
            Settings = new RaftSettings(system.Settings.Config);
            _clock = new RaftClock(system.Scheduler, Settings.CalendarClock);
            _transport = ExtensionSetup.MakeTransport(system, Settings.Remoting.Transport);
            int frame = Settings.Remoting.MaxFrameBytes;
            if (frame > _transport.MaxFrameBytes)
            {
                throw new RaftConfigurationException(
                    "raft-actors.remoting.max-frame-bytes",
                    frame.ToString(System.Globalization.CultureInfo.InvariantCulture),
                    $"the transport carries at most {_transport.MaxFrameBytes} bytes");
            }

            StreamDefinition[] configured = [.. Settings.Streams.Select(s => ExtensionSetup.Define(s, Settings, system))];
            foreach (StreamDefinition definition in configured)
            {
                Check(definition);
            }

            _nodeId = Settings.NodeId.Value;
            _databases = new StreamDatabases(system, Settings);
            _admission = new NodeAdmission(this, _databases.StoredData, _log);
            Environment = new NodeEnvironment(
                Settings,
                _transport,
                _traffic,
                _clock,
                frame == 0 ? _transport.MaxFrameBytes : frame,
                _databases.JournalPlugin,
                _databases.SnapshotPlugin)
            {
                StateDirectory = StoreFolder.RootOf(system.Settings.Config, Settings, _databases.SnapshotPlugin),
                Absent = system.Settings.Setup.Get<AbsentStreams>().GetOrElse(new()),
                Journal = new(() => JournalAccesses.Of(system, Settings, _databases.JournalPlugin)),
            };
            _copy = CopyState.Of(system);
            _copy.Load(Settings, Environment.StateDirectory);
            MigrationHolds.Of(system).Load(Environment.StateDirectory);
            if (Settings.Restore is { } restore && !_copy.IsAlone)
            {
                RunningRestores.Of(system).Require(new ConfiguredRestore(system, Environment, restore).RunAsync);
            }

            new ResourceWatch(system, Environment, _log).Start();
            Environment.Crashes = ExtensionSetup.RecordCrashes(system, Environment.StateDirectory, _log);
            Builds = LocalBuilds.Of(system);
            (Backups, States, Purges) = (new BackupRequests(system, this), new StateCalls(this), new PurgeRequests(this));
            Environment.AskSnapshotStore = Backups.Pins.Guard(Environment.AskSnapshotStore);
            ContinuousBackup = Settings.Backup is { } backup && !_copy.IsMarked ? new ContinuousBackup(this, backup) : null;
            Supervisor = system.ActorOf(RaftSupervisor.Props(this, Environment, operations), "raft");
            _transport.Start(Supervisor);
            CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
            shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "raft-streams-stop", StopFirstStreams);
            shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "raft-streams-stop-last", StopLastStreams);
            new StatusWatch(this, status => StatusSurvey.Describe(this, status), system.WhenTerminated).Begin();
            foreach (StreamDefinition definition in configured)
            {
                Task<RaftStream> start = StartStreamAsync(definition);
                _configuredStarts.TryAdd(definition.Label, start);
                LogIfFailed(start, definition);
            }
        }
        catch (RaftConfigurationException e)
        {
            // Anyone who loads extensions may swallow the exception; the reason must not get lost.
            LogLines.CannotStart(_log, e);
            throw;
        }
    }

    /// <summary>The settings in force.</summary>
    public RaftSettings Settings { get; }

    /// <summary>The actor <c>/user/raft</c>.</summary>
    public IActorRef Supervisor { get; }

    /// <summary>This node: <c>raft-actors.node-id</c>, or the member of the first stream that was started; none before.</summary>
    public NodeId NodeId => new(Volatile.Read(ref _nodeId));

    /// <summary>
    /// True if this node's data was restored with <c>raftactors restore --copy</c>, or as a rehearsal without jobs. Timers, durable
    /// readers, leader services and locks do not run then. Check it in your own background services each time before they act on the
    /// world. See docs/reference/copies.md.
    /// </summary>
    public bool IsCopy => _copy.RunsNoJobs;

    /// <summary>The streams that have been started and not stopped, including failed ones.</summary>
    public IReadOnlyList<StreamId> Streams => [.. _streams.Keys.Order()];

    /// <summary>Counters of the traffic between this node and its peers.</summary>
    public PeerTrafficCounts Traffic => _traffic.Read();

    /// <summary>The extension of an actor system; created on first use.</summary>
    /// <param name="system">The actor system.</param>
    /// <exception cref="RaftConfigurationException">A setting is unknown or invalid.</exception>
    public static RaftStreams Get(ActorSystem system) => system.WithExtension<RaftStreams, RaftStreamsExtension>();

    /// <summary>
    /// Starts a stream on this node. It can also start a further member of a stream that already runs here (braft: a PeerId with an index);
    /// do that only in tests and demonstrations, because members in one process fail together. The task completes when the journal is
    /// recovered and this member participates; a leader need not be known yet.
    /// </summary>
    /// <param name="definition">The stream.</param>
    /// <param name="cancellationToken">Stops waiting, not the stream.</param>
    /// <exception cref="RaftConfigurationException">The definition contradicts itself or a setting is invalid.</exception>
    /// <exception cref="StreamStartException">It runs already, or the journal or the state machine failed.</exception>
    public async Task<RaftStream> StartStreamAsync(StreamDefinition definition, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(definition);
        if (_stopping)
        {
            throw new StreamStartException(definition.Id, "the node is shutting down");
        }

        definition = _copy.Confine(definition);
        Environment.Catalogs.CheckRange(definition.Id, definition.Label, definition.Catalog);
        StreamSettings settings = Check(definition);
        OwnAddress.Check(definition, _transport, _system, StreamLog.Of(_system, this, definition));
        await PrepareStorageAsync(definition, cancellationToken).ConfigureAwait(false);
        Interlocked.CompareExchange(ref _nodeId, definition.NodeId.Value, 0);
        StreamLink link = new(definition, settings)
        {
            Resources = Environment.Resources,
            CheckDisk = ContinuousBackup is { } backups ? log => backups.OldDisk.CheckAsync(definition, log) : null,
            BackupTail = ContinuousBackup?.NewTail(),
            BackupFolder = Settings.Backup?.Folder,
            FindVeto = _admission.SearchFor(definition),
            OnHasData = _admission.OnHasData,
            MaxMessageBytes = Settings.Remoting.MaxMessageBytes,
            Quarantines = QuarantineWatch.Find(ActorSystem),
            OnLeaderless = definition.IsDeclared ? _rollout.OnLeaderless : null,
        };
        link.Gate.Outcomes = new CallOutcomes(Environment.Clock);
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Supervisor.Tell(new AddStream(link, started), ActorRefs.NoSender);
        await EndedOr(started.Task, cancellationToken).ConfigureAwait(false);

        // Not before: the settings of Akka's own journals are there when one is opened.
        if (!Interlocked.Exchange(ref _isMemoryChecked, true) && LogStores.IsInMemory(_system.Settings.Config))
        {
            LogLines.JournalInMemory(StreamLog.Of(_system, this, definition), definition.Id, definition.NodeId);
        }

        return GetStream(definition.Id, definition.NodeId);
    }

    /// <summary>
    /// Stops a stream on this node: refuses new requests, waits for open ones (at most <c>stop-timeout</c>), gives up leadership, answers
    /// the remaining requests and stops its actors.
    /// </summary>
    /// <param name="id">The stream.</param>
    /// <param name="cancellationToken">Stops waiting, not the stop.</param>
    /// <exception cref="StreamNotFoundException">It does not run here.</exception>
    public Task StopStreamAsync(StreamId id, CancellationToken cancellationToken = default)
    {
        TaskCompletionSource stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Supervisor.Tell(new RemoveStream(id, stopped), ActorRefs.NoSender);
        return EndedOr(stopped.Task, cancellationToken);
    }

    /// <summary>Stops one of several members of a stream that run here.</summary>
    /// <param name="id">The stream.</param>
    /// <param name="member">The member.</param>
    /// <param name="cancellationToken">Stops waiting, not the stop.</param>
    /// <exception cref="StreamNotFoundException">It does not run here.</exception>
    public Task StopStreamAsync(StreamId id, NodeId member, CancellationToken cancellationToken = default)
    {
        TaskCompletionSource stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Supervisor.Tell(new RemoveStream(id, stopped) { Member = member }, ActorRefs.NoSender);
        return EndedOr(stopped.Task, cancellationToken);
    }

    /// <summary>Stops all streams on this node, concurrently.</summary>
    /// <param name="cancellationToken">Stops waiting, not the stop.</param>
    public Task StopAllAsync(CancellationToken cancellationToken = default) => Task.WhenAll(_members.Keys.Select(m => StopIfRunning(m.Stream, m.Member, cancellationToken)));

    /// <summary>
    /// Waits until a stream of the setting <c>raft-actors.streams</c> has started, and returns its handle. The extension starts those
    /// streams in the background. As with <see cref="StartStreamAsync"/>, a leader need not be known yet.
    /// </summary>
    /// <param name="name">The stream's name in that setting, or its ID if it has no name.</param>
    /// <param name="cancellationToken">Stops waiting, not the stream.</param>
    /// <exception cref="RaftConfigurationException">The setting has no such stream, or one of the stream's settings is invalid.</exception>
    /// <exception cref="StreamStartException">The journal or the state machine failed.</exception>
    /// <exception cref="StreamNotFoundException">The stream has since been stopped.</exception>
    public async Task<RaftStream> GetStreamAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!_configuredStarts.TryGetValue(name, out Task<RaftStream>? start))
        {
            string known = _configuredStarts.Count == 0 ? "It is empty" : $"It has {string.Join(", ", _configuredStarts.Keys)}";
            throw new RaftConfigurationException("raft-actors.streams", value: null, $"has no stream '{name}'. {known}.");
        }

        RaftStream started = await start.WaitAsync(cancellationToken).ConfigureAwait(false);
        return GetStream(started.Id, started.NodeId);
    }

    /// <summary>The handle of a stream that runs here. To wait for one that HOCON starts, use <see cref="GetStreamAsync"/>.</summary>
    /// <param name="id">The stream.</param>
    /// <exception cref="StreamNotFoundException">It does not run here.</exception>
    public RaftStream GetStream(StreamId id) => TryGetStream(id, out RaftStream? stream) ? stream : throw new StreamNotFoundException(id);

    /// <summary>The handle of one of several members of a stream that run here.</summary>
    /// <param name="id">The stream.</param>
    /// <param name="member">The member.</param>
    /// <exception cref="StreamNotFoundException">It does not run here.</exception>
    public RaftStream GetStream(StreamId id, NodeId member) => _members.TryGetValue((id, member), out RaftStream? stream) ? stream : throw new StreamNotFoundException(id);

    /// <summary>The handle of a stream, if it runs here.</summary>
    /// <param name="id">The stream.</param>
    /// <param name="stream">Its handle.</param>
    public bool TryGetStream(StreamId id, [NotNullWhen(true)] out RaftStream? stream) => _streams.TryGetValue(id, out stream);

    /// <summary>The status of every stream on this node, ordered by ID.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<IReadOnlyList<StreamStatus>> GetStatusAsync(CancellationToken cancellationToken = default) =>
        await StatusSurvey.AskAsync(Ordered, computesHash: true).WaitAsync(cancellationToken).ConfigureAwait(false);

    /// <inheritdoc cref="RaftStream.ProbeAsync"/>
    internal async Task<IReadOnlyList<StreamStatus>> ProbeAsync(CancellationToken cancellationToken = default) =>
        await StatusSurvey.AskAsync(Ordered, computesHash: false).WaitAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>All members in this process, which may have several of one stream.</summary>
    internal RaftStream[] Ordered => [.. _members.Values.OrderBy(s => s.Id).ThenBy(s => s.NodeId)];

    internal IEnumerable<RaftStream> All => _streams.Values;

    internal NodeEnvironment Environment { get; }

    internal BackupRequests Backups { get; }

    /// <summary>Null without a backup folder.</summary>
    internal ContinuousBackup? ContinuousBackup { get; }

    internal StateCalls States { get; }

    internal PurgeRequests Purges { get; }

    internal ExtendedActorSystem ActorSystem => _system;

    internal bool IsShuttingDown => _isShuttingDown;

    /// <summary>
    /// The first step of a shutdown, for a host whose open requests still need the streams. All members here, also those that start later,
    /// keep serving but are not ready, and transfer their leaderships. Subscriptions end after stop-timeout. It cannot be undone.
    /// </summary>
    internal void BeginShutdown()
    {
        _isShuttingDown = true;
        Supervisor.Tell(Internal.Members.Node.BeginShutdown.Instance, ActorRefs.NoSender);
    }

    internal void SupervisorEnded() => _supervisorEnded.TrySetResult();

    /// <summary>Called by the supervisor alone.</summary>
    internal void Registered(StreamLink link)
    {
        RaftStream stream = new(link, _clock);
        _members[(link.Id, link.Self)] = stream;
        _streams.TryAdd(link.Id, stream);
        ContinuousBackup?.Add(stream);
        Environment.Absent.Remove(link.Definition.Label);
    }

    /// <summary>Called by the supervisor alone.</summary>
    internal void Unregistered(StreamLink link)
    {
        if (_stopping && link.Definition.IsDeclared)
        {
            Environment.Absent.Add(link.Definition.Label);
        }

        _members.TryRemove((link.Id, link.Self), out _);
        Builds.Forget(link);
        if (!_streams.TryGetValue(link.Id, out RaftStream? first) || !ReferenceEquals(first.Link, link))
        {
            return;
        }

        if (_members.Values.FirstOrDefault(m => m.Id == link.Id) is { } next)
        {
            _streams[link.Id] = next;
        }
        else
        {
            _streams.TryRemove(link.Id, out _);
        }
    }

    private async ValueTask PrepareStorageAsync(StreamDefinition definition, CancellationToken cancellationToken)
    {
        try
        {
            _admission.CheckStart(definition);
            await RunningRestores.Of(_system).WaitAsync(definition, cancellationToken).ConfigureAwait(false);
            await _databases.PrepareAsync(cancellationToken).ConfigureAwait(false);
            await _databases.StoredData.RunAsync(definition, cancellationToken).ConfigureAwait(false);
        }
        catch (DatabaseUnusableException e)
        {
            _system.EventStream.Publish(new StreamFailed(definition.Id, definition.NodeId, e.Message, e));
            throw new StreamStartException(definition, e.Message, e);
        }
    }

    private StreamSettings Check(StreamDefinition definition)
    {
        string path = $"stream {definition.Id}";
        if (definition.StateMachine is null)
        {
            throw new RaftConfigurationException($"{path}.state-machine", null, "must be given");
        }

        if (definition.Members.IsDefault || (!definition.Join && !definition.Members.Any(m => m.Id == definition.NodeId)))
        {
            string remedy = definition.NodeId.IsNone ? ". This node has no id: call WithRaft, or set raft-actors.node-id" : "";
            throw new RaftConfigurationException($"{path}.members", null, $"must contain this member, node {definition.NodeId}{remedy}");
        }

        try
        {
            if (new StreamMembership(definition.Members).Voters.IsEmpty && !definition.Join)
            {
                throw new RaftConfigurationException($"{path}.members", null, "must contain a voter");
            }

            if (!definition.Join && definition.Quorum.WhyImpossible(definition.Members) is { } rule)
            {
                throw new RaftConfigurationException($"{path}.quorum", definition.Quorum.ToString(), rule);
            }
        }
        catch (ArgumentException e)
        {
            throw new RaftConfigurationException($"{path}.members", null, e.Message, e);
        }

        foreach (Member peer in definition.Members.Where(m => m.Id != definition.NodeId))
        {
            if (_transport.WhyNot(peer.Address) is { } reason)
            {
                throw new RaftConfigurationException($"{path}.members", peer.Address, reason);
            }
        }

        StreamSettings settings = Settings.ForStream(definition.Settings, $"{path}.settings");
        return _system.Dispatchers.HasDispatcher(settings.StateMachineDispatcher)
            ? settings
            : throw new RaftConfigurationException(
                $"{path}.settings.state-machine-dispatcher", settings.StateMachineDispatcher, "must be the id of a dispatcher in the configuration of the actor system, such as raft-actors.dispatchers.user-code");
    }

    // The supervisor answers while it lives; a message to it may be the first thing that finds out that it does not.
    private async Task EndedOr(Task answer, CancellationToken cancellationToken)
    {
        Task ended = await Task.WhenAny(answer, _supervisorEnded.Task, _system.WhenTerminated).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (ended != answer && !answer.IsCompleted)
        {
            throw new RaftActorsException(ended == _supervisorEnded.Task
                ? "The supervisor of all streams, /user/raft, has terminated: the node is shutting down, or the actor was stopped."
                : "The actor system has terminated.");
        }

        await answer.ConfigureAwait(false);
    }

    private async void LogIfFailed(Task start, StreamDefinition definition)
    {
        try
        {
            await start.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The application need not await this start; the stream's status and a StreamFailed event say the same.
            LogLines.StartFailed(StreamLog.Of(_system, this, definition), e, definition.Id);
        }
    }

    private Task<Done> StopFirstStreams()
    {
        _isShuttingDown = _stopping = true;
        Task<Done> stopped = StopForShutdown(last: false);

        // A host has done this already. Without one, the streams that stay must move their leaderships while their peers still run.
        BeginShutdown();
        return stopped;
    }

    private async Task<Done> StopLastStreams()
    {
        await StopForShutdown(last: true).ConfigureAwait(false);
        await (ContinuousBackup?.StopAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        return Done.Instance;
    }

    private async Task<Done> StopForShutdown(bool last)
    {
        await Task.WhenAll(_members.Values
            .Where(member => member.Definition.StopsLast == last)
            .Select(StopAsync)).ConfigureAwait(false);
        return Done.Instance;

        async Task StopAsync(RaftStream member)
        {
            await (member.Link.BeforeShutdown?.Invoke() ?? Task.CompletedTask).ConfigureAwait(false);
            await StopIfRunning(member.Id, member.NodeId, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async Task StopIfRunning(StreamId id, NodeId member, CancellationToken cancellationToken)
    {
        try
        {
            await StopStreamAsync(id, member, cancellationToken).ConfigureAwait(false);
        }
        catch (StreamNotFoundException)
        {
            // Somebody else stopped it meanwhile.
        }
    }
}
