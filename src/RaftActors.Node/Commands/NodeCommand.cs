using System.CommandLine;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Operations.Admission;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Transport;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors node --config FILE</c>: runs one node until SIGTERM or SIGINT.</summary>
internal static class NodeCommand
{
    // Before the file: the program itself ends the node upon a signal, and one port is one node's.
    private static readonly Config OwnSettings = ConfigurationFactory.ParseString("""
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.remote.dot-netty.tcp.tcp-reuse-addr = off
        """);

    // Longer than the default stop-timeout, which the streams that do run may need, and shorter than the 10 s of "docker stop".
    private static readonly TimeSpan StopTimeoutWhileStarting = TimeSpan.FromSeconds(5);

    // Kept until the process exits: otherwise a signal after an orderly stop would change the exit code.
    private static readonly List<PosixSignalRegistration> Signals = [];

    public static Command Create()
    {
        Option<string> config = new("--config") { Description = "HOCON file of the node; includes are looked up beside it.", Required = true };
        Option<uint?> nodeId = new("--node-id") { Description = "Overrides raft-actors.node-id, so that nodes can share one file." };
        Option<string> system = new("--system") { Description = "Name of the ActorSystem; the same on all nodes.", DefaultValueFactory = _ => "raftactors" };
        Command command = new("node", "Run a node: every stream under raft-actors.streams of the configuration file.") { config, nodeId, system };
        command.SetAction((parsed, cancellationToken) =>
            RunAsync(parsed.GetValue(config)!, parsed.GetValue(nodeId), parsed.GetValue(system)!, cancellationToken));
        return command;
    }

    /// <summary>The configuration of a node, with the defaults of the journal behind it.</summary>
    /// <exception cref="HoconFileException">The file cannot be read or is not HOCON.</exception>
    public static async Task<Config> LoadAsync(string path, uint? nodeId, CancellationToken cancellationToken)
    {
        Config config = await NodeSettings.LoadAsync(path, cancellationToken).ConfigureAwait(false);
        if (nodeId is { } id)
        {
            config = ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $"raft-actors.node-id = {id}")).WithFallback(config);
        }

        return config.WithFallback(LogStores.DefaultsFor(config));
    }

    /// <summary>What cannot work is said before anything begins.</summary>
    public static async Task CheckStorageAsync(Config config, CancellationToken cancellationToken)
    {
        // Settings first: a wrong one must be refused before there are files.
        RaftSettings settings = NodeSettings.Check(config);
        NodeId node = settings.NodeId;
        DataPaths.Check(config, settings, RunModes.Of(settings));
        await PeerPort.CheckAsync(config, cancellationToken).ConfigureAwait(false);
        PluginSettings.Check(config);
        await DatabaseCheck.RunAsync(config, cancellationToken).ConfigureAwait(false);
        await SqliteJournal.PrepareAsync(config, node, cancellationToken).ConfigureAwait(false);
        await WalFiles.CheckAsync(config, node, cancellationToken).ConfigureAwait(false);
    }

    private static async Task<int> RunAsync(string path, uint? nodeId, string systemName, CancellationToken cancellationToken)
    {
        // One answer for the three ways to end: a signal, a failed stream, somebody terminating the system. Signals from the first moment on, so that none ends the process half way.
        // A second one changes nothing: the end is under way, and every part of it has a time limit.
        TaskCompletionSource<int> end = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Signals.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop));
        Signals.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop));
        ActorSystem? system = null;
        try
        {
            Config config = await LoadAsync(path, nodeId, cancellationToken).ConfigureAwait(false);
            if (!config.HasPath("akka.actor.provider"))
            {
                config = ConfigurationFactory.ParseString("akka.actor.provider = remote").WithFallback(config);
            }

            // This one is left to ServeAsync: what becomes of the streams would be told before anybody listens.
            IEnumerable<string> extensions = config.GetStringList("akka.extensions", []).Where(e => !e.StartsWith(typeof(RaftStreamsExtension).FullName!, StringComparison.Ordinal));
            config = ConfigurationFactory.ParseString($"akka.extensions = [{string.Join(", ", extensions.Select(e => $"\"{e}\""))}]").WithFallback(config);
            await CheckStorageAsync(config, cancellationToken).ConfigureAwait(false);
            ActorSystemSetup setup = MemberSystem.Setup(OwnSettings.WithFallback(config).WithFallback(RaftTransport.Config));
            system = await Task.Run(() => ActorSystem.Create(systemName, setup), cancellationToken).ConfigureAwait(false);
            return await ServeAsync(system, end).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (system is not null)
            {
                await system.Terminate().ConfigureAwait(false);
            }

            return await FailAsync(e).ConfigureAwait(false);
        }

        void Stop(PosixSignalContext context)
        {
            context.Cancel = true;
            end.TrySetResult(ExitCode.Ok);
        }
    }

    private static async Task<int> ServeAsync(ActorSystem system, TaskCompletionSource<int> end)
    {
        IActorRef watcher = system.ActorOf(FailureWatcher.Props(reason => end.TrySetResult(reason)), "node-failure-watcher");
        system.EventStream.Subscribe(watcher, typeof(StreamStarted));
        system.EventStream.Subscribe(watcher, typeof(StreamFailed));
        _ = system.WhenTerminated.ContinueWith(_ => EndedFromWithin(system, end), TaskScheduler.Default);

        // This starts them.
        RaftStreams streams = RaftStreams.Get(system);
        IReadOnlyList<StreamId> configured = [.. streams.Settings.Streams.Select(s => s.Id).Order()];
        await Console.Out.WriteLineAsync($"node {streams.NodeId} is up with {configured.Count} stream(s): {string.Join(", ", configured)}").ConfigureAwait(false);
        int code = await end.Task.ConfigureAwait(false);

        // Drains the streams and hands over before the port closes; see the phases in reference.conf.
        Task<bool> isStarting = IsStartingAsync(streams);
        Task stopped = ShutDownAsync(system);

        // Nothing interrupts a state machine that blocks while it loads a snapshot, and its stream has nothing to drain or to write.
        if (await Task.WhenAny(stopped, Task.Delay(StopTimeoutWhileStarting)).ConfigureAwait(false) == stopped
            || !isStarting.IsCompletedSuccessfully || !await isStarting.ConfigureAwait(false))
        {
            await stopped.ConfigureAwait(false);
        }

        return code;
    }

    private static async Task<bool> IsStartingAsync(RaftStreams streams) =>
        (await streams.GetStatusAsync().ConfigureAwait(false)).Any(status => status.Health == StreamHealth.Starting);

    private static async Task ShutDownAsync(ActorSystem system)
    {
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        await system.WhenTerminated.ConfigureAwait(false);
    }

    private static void EndedFromWithin(ActorSystem system, TaskCompletionSource<int> end)
    {
        if (end.TrySetResult(ExitCode.Failure))
        {
            string reason = CoordinatedShutdown.Get(system).ShutdownReason?.ToString() ?? "no reason given";
            Console.Error.WriteLine($"raftactors: the actor system was terminated from within ({reason}). The node stops; a restart recovers.");
        }
    }

    /// <summary>One line for people, and the exit code for scripts.</summary>
    public static async Task<int> FailAsync(Exception e)
    {
        (int code, string message) = Explain(e);
        return await ExitCode.FailAsync(message, code).ConfigureAwait(false);
    }

    private static (int Code, string Message) Explain(Exception e)
    {
        for (Exception? inner = e; inner is not null; inner = inner.InnerException)
        {
            switch (inner)
            {
                case ConfigFileException or HoconFileException or RaftConfigurationException or ConfigurationException:
                    return (ExitCode.Configuration, inner.Message);
                case DatabaseUnusableException or WalFilesException or StreamStartException or BootstrapException:
                    return (ExitCode.Storage, inner.Message);
                case AddressUnusableException:
                    return (ExitCode.Address, inner.Message);
                case SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }:
                    return (ExitCode.Address, "the remoting port is in use by another process (akka.remote.dot-netty.tcp.port).");
                case SocketException socket:
                    return (ExitCode.Address, $"the remoting address cannot be used (akka.remote.dot-netty.tcp): {socket.Message}");
            }
        }

        return (ExitCode.Failure, e.ToString());
    }

    /// <summary>Tells a stream that could not begin, which most likely cannot after a restart either, from one that fails later.</summary>
    private sealed class FailureWatcher : ReceiveActor
    {
        private readonly HashSet<StreamId> _started = [];

        public FailureWatcher(Action<int> failed)
        {
            Receive<StreamStarted>(message => _started.Add(message.Stream));
            Receive<StreamFailed>(message =>
            {
                if (message.BeginsAnew)
                {
                    return; // The log says what it waits for.
                }

                string reason = message.Reason.TrimEnd('.');
                if (message.IsAtEntry && message.Cause is not OutOfMemoryException)
                {
                    Console.Error.WriteLine(
                        $"raftactors: stream {message.Stream} failed: {reason}. The node stays up for 'raftactors skip'.");
                    return;
                }

                bool ran = _started.Contains(message.Stream);
                Console.Error.WriteLine(ran
                    ? $"raftactors: stream {message.Stream} failed: {reason}. The node stops; a restart recovers."
                    : $"raftactors: stream {message.Stream} could not be started: {reason}. The node stops.");
                failed(ran ? ExitCode.StreamFailed : ExitCode.Storage);
            });
        }

        public static Props Props(Action<int> failed) => Akka.Actor.Props.Create(() => new FailureWatcher(failed));
    }
}
