using System.Collections.Immutable;
using System.Globalization;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using RaftActors.Protocol;
using RaftActors.Remoting;

namespace RaftActors.Dcf;

// How a node starts: metadata, actor system, streams.
public sealed partial class Dcf
{
    private async Task StartOnceAsync(NodeId node, string cluster, CancellationToken cancellationToken)
    {
        if (node.IsNone)
        {
            throw new DcfConfigurationException("node_id is 0. Allowed: 1 to 4294967295.");
        }

        string dataPath = DataPath;
        DcfMetadata? metadata = DcfMetadata.Load(dataPath, node);
        DcfClusterConfig config = metadata?.Cluster.WithAddressesOf(cluster) ?? DcfClusterConfig.Parse(cluster);
        ImmutableArray<DcfStreamNode> mine = config.Of(node);

        Config own = OwnConfig();
        Config storage = DcfStorage.Choose(own, DcfStorage.FolderOf(dataPath, node));
        DcfStorage.Check(own.WithFallback(storage), ConfiguredDataPath, hasFileSize: _params.ContainsKey(DcfParams.DataFileSize));
        DcfTls? tls = DcfTls.From(_params, _callbacks.DecryptPwd);
        ActorSystem system = await CreateSystemAsync(mine[0], own.WithFallback(storage), tls).ConfigureAwait(false);
        _system = system;

        RaftStreams streams = RaftStreams.Get(system);
        DcfLogFiles? logFiles = DcfLogFiles.Open(OwnParam);
        if (_callbacks.LogOutput is not null || logFiles is not null)
        {
            PassLogLines(system, logFiles);
        }

        ILoggingAdapter log = Logging.GetLogger(system, typeof(Dcf));

        // Written only once the port is ours and the settings are good: a start that cannot work leaves nothing behind.
        if (metadata is null)
        {
            metadata = DcfMetadata.Create(dataPath, node, config);
            LogLines.FirstStart(log, node, metadata.Path);
        }
        else if (metadata.Cluster.Nodes.SequenceEqual(config.Nodes))
        {
            LogLines.ConfigurationIgnored(log, node, metadata.Path);
        }
        else
        {
            string[] moved = [.. config.Nodes.Except(metadata.Cluster.Nodes).Select(n => $"node {n.Node} to {n.Address}").Distinct()];
            metadata = metadata.With(dataPath, node, config);
            LogLines.NodesMoved(log, node, moved, metadata.Path);
        }

        ReportEditedMembers(log, node, cluster, config);
        if (tls is not null)
        {
            long days = DcfParams.Number(OwnParam(DcfTls.NotifyTime));
            system.Scheduler.Advanced.ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromDays(1), () => tls.WarnBeforeTheEnd(log, days));
        }

        NodeId = node;
        Cluster = config;
        _metadata = metadata;
        RefuseToBeAhead(streams.Settings.StreamDefaults);
        StartStateSource(DcfStorage.FolderOf(dataPath, node));
        foreach (DcfStreamNode place in mine.Where(p => _options.Join || !metadata.Deleted.Contains(p.Stream)))
        {
            await StartStreamAsync(streams, place, config, metadata, cancellationToken).ConfigureAwait(false);
        }

        PassivePacing pacing = new(() => _streams.Values, Thresholds, log);
        _pacing = Task.Run(() => pacing.RunAsync(_ending.Token), CancellationToken.None);
    }

    private static void ReportEditedMembers(ILoggingAdapter log, NodeId node, string? cluster, DcfClusterConfig stored)
    {
        try
        {
            string given = Describe(DcfClusterConfig.Parse(cluster ?? string.Empty));
            if (!string.Equals(given, Describe(stored), StringComparison.Ordinal))
            {
                LogLines.MembersIgnored(log, node, given, Describe(stored));
            }
        }
        catch (DcfConfigurationException)
        {
            // Only the first start needs a configuration.
        }

        static string Describe(DcfClusterConfig config) => string.Join("; ", config.Nodes.Select(n => n.Stream).Distinct().Order()
            .Select(id => $"stream {id}: {new StreamMembership([.. config.MembersOf(id).OrderBy(m => m.Id)])}"));
    }

    /// <summary>What is logged from here on reaches the application's callback and the files.</summary>
    private void PassLogLines(ActorSystem system, DcfLogFiles? files)
    {
        Props relays = Props.Create(() => new DcfLogRelay(_callbacks, files)).WithDispatcher(UserCode);
        IActorRef relay = system.ActorOf(relays, "dcf-log-output");
        foreach (Type level in new[] { typeof(Error), typeof(Warning), typeof(Info), typeof(Debug) })
        {
            system.EventStream.Subscribe(relay, level);
        }
    }

    private async Task StartStreamAsync(
        RaftStreams streams, DcfStreamNode place, DcfClusterConfig config, DcfMetadata metadata, CancellationToken cancellationToken)
    {
        StreamId id = place.Stream;
        LogIndex? applied = _applied.TryGetValue(id, out LogIndex index) ? index : null;
        DcfPosition position = new(applied);
        Func<StreamId, IStateMachine>? own = _options.StateMachine;
        DcfStreamObserver observer = new(id, _callbacks, position) { AwaitsCheck = applied is not null && own is not null };
        DcfStreamRun run = new(
            new StreamDefinition
            {
                Id = id,
                NodeId = place.Node,
                Members = config.MembersOf(id),
                Join = _options.Join,
                Quorum = new QuorumRule { RequiredGroups = [.. MajorityGroups] },
                FirstLeader = FirstLeaderOf(id, config),
                StateMachine = () => own is null ? new DcfForwarder(id, position, metadata.Folder) : own(id),
                Observer = observer,
            },
            position,
            KeepsState: own is null);

        // Callbacks may come, and ask, before the start has ended.
        ImmutableInterlocked.Update(ref _runs, (all, added) => all.SetItem(added.Definition.Id, added), run);
        RaftStream stream = await streams.StartStreamAsync(run.Definition, cancellationToken).ConfigureAwait(false);
        await CheckAppliedAsync(stream, run, cancellationToken).ConfigureAwait(false);
        observer.AwaitsCheck = false;
        _streams = _streams.SetItem(id, stream);
    }

    /// <summary>The LEADER of the cluster JSON, unless every leader has to be named.</summary>
    private NodeId FirstLeaderOf(StreamId stream, DcfClusterConfig config) =>
        _params.GetValueOrDefault(DcfParams.RunMode) == "2"
            ? NodeId.None
            : config.Nodes.FirstOrDefault(n => n.Stream == stream && n.Role == DcfRole.Leader)?.Node ?? NodeId.None;

    private async Task<ActorSystem> CreateSystemAsync(DcfStreamNode place, Config settings, DcfTls? tls)
    {
        Config address = ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp.hostname = "{{place.Ip}}"
            akka.remote.dot-netty.tcp.port = {{place.Port}}
            """));
        Config config = (tls is null ? address : address.WithFallback(tls.Settings)).WithFallback(settings);
        ActorSystemSetup setup = MemberSystem.Setup(config);
        if (tls is not null)
        {
            setup = setup.And(tls.Setup);
        }

        try
        {
            // Binding the remoting port happens inside; a pool thread keeps a caller's context free of it.
            return await Task.Run(() => ActorSystem.Create(_options.SystemName, setup), _ending.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (SocketErrorOf(e) is { } error)
        {
            throw new DcfConfigurationException($"Node {place.Node} cannot listen at {place.Address}: {error}", e);
        }
    }

    private static string? SocketErrorOf(Exception? e)
    {
        for (; e is not null; e = e.InnerException)
        {
            if (e is SocketException socket)
            {
                return socket.SocketErrorCode == SocketError.AddressAlreadyInUse
                    ? "the port is in use by another process."
                    : socket.Message;
            }
        }

        return null;
    }
}
