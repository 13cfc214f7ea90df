using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.State;
using RaftActors.Transport;

namespace RaftActors.Node.Commands;

/// <summary>The short-lived ActorSystem from which the commands ask nodes.</summary>
internal static class AskingSystem
{
    private const string Adapters = "akka.remote.dot-netty.tcp.applied-adapters";

    /// <summary>
    /// The configuration file, if there is one, and the secret in the variable <c>Raft__Secret</c>. Null if that cannot be used: the reason has
    /// been printed then, and the exit code is 3.
    /// </summary>
    public static async Task<Config?> LoadAsync(string? path, CancellationToken cancellationToken)
    {
        try
        {
            Config config = path is null
                ? SharedSecret.ApplyTo(Config.Empty)
                : await ReadAsync(path, cancellationToken).ConfigureAwait(false);
            RemotingCheck.Check(config);
            return config;
        }
        catch (Exception e) when (e is HoconFileException or RaftConfigurationException)
        {
            await Console.Error.WriteLineAsync($"raftactors: {e.Message}").ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Asks, and gives the exit code: that of the question, or 7 when a node did not answer.</summary>
    /// <remarks>A silent node is awaited for at least <paramref name="minWait"/>; see <see cref="OptionRules.GivenTimeout"/>.</remarks>
    public static async Task<int> AskAsync(
        Config file, TimeSpan minWait, Func<RaftAdmin, Task<int>> ask, CancellationToken cancellationToken)
    {
        ActorSystem created;
        try
        {
            created = await CreateAsync(file.WithFallback(TransportTimeouts(minWait)), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // A certificate that cannot be read, for instance.
            return await NodeCommand.FailAsync(e).ConfigureAwait(false);
        }

        using ActorSystem system = created;

        // The tool has no log, and a node does not tell a peer why it refuses its certificate.
        foreach (string warning in RaftTransport.GetCertificateWarnings(system))
        {
            await Console.Error.WriteLineAsync($"raftactors: warning: {warning}.").ConfigureAwait(false);
        }

        int code;
        try
        {
            code = await ask(new RaftAdmin(system) { Channel = { MinWait = minWait } }).ConfigureAwait(false);
        }
        catch (NodeUnreachableException e)
        {
            code = await TellAsync(e).ConfigureAwait(false);
        }
        catch (StateRequestException e)
        {
            code = await ExitCode.FailAsync(TerminalText.Clean(e.Message), ExitCode.Failure).ConfigureAwait(false);
        }

        await system.Terminate().ConfigureAwait(false);
        return code;
    }

    /// <summary>Prints the JSON answer. Exit code 0 when it was done, 1 when it was refused or the outcome is unknown.</summary>
    public static async Task<int> PrintAsync(string answer)
    {
        await Console.Out.WriteLineAsync(answer).ConfigureAwait(false);
        return OperatorAnswer.Read(answer).IsDone ? ExitCode.Ok : ExitCode.Failure;
    }

    /// <summary>Says why there is no answer. Exit code 7 when a node is silent, 1 when it refused.</summary>
    public static Task<int> TellAsync(NodeUnreachableException e) =>
        ExitCode.FailAsync(e.Message, e.HasAnswered ? ExitCode.Failure : ExitCode.Unreachable);

    private static async Task<Config> ReadAsync(string path, CancellationToken cancellationToken) =>
        await AppSettingsFile.TryReadAsync(path, cancellationToken).ConfigureAwait(false) is { } options
            ? AppSettingsFile.ForAsking(options)
            : SharedSecret.ApplyTo(await NodeSettings.LoadAsync(path, cancellationToken).ConfigureAwait(false));

    /// <summary>Raises the defaults of Akka.Remote that would end the wait for a silent node sooner.</summary>
    private static Config TransportTimeouts(TimeSpan minWait)
    {
        // A little longer, because the probe explains a silence better. The transport accepts a day at most.
        long seconds = Math.Min((long)minWait.TotalSeconds + 2, TimeSpan.SecondsPerDay);
        return ConfigurationFactory.ParseString($"""
            akka.remote.dot-netty.tcp.connection-timeout = {Math.Max(seconds, 15)} s
            akka.remote.handshake-timeout = {Math.Max(seconds, 15)} s
            akka.remote.transport-failure-detector.acceptable-heartbeat-pause = {Math.Max(seconds, 120)} s
            """);
    }

    /// <summary>Makes it. TLS and frame sizes of the file apply to the asking side too; its address and extensions do not.</summary>
    private static Task<ActorSystem> CreateAsync(Config file, CancellationToken cancellationToken)
    {
        // The adapter finds out the name of a node's system, so the tool needs it also where the nodes have switched it off.
        if (file.HasPath(Adapters) && file.GetStringList(Adapters, []).Count == 0)
        {
            file = ConfigurationFactory.ParseString($"{Adapters} = [raft-actors]").WithFallback(file);
        }

        Config own = ConfigurationFactory.ParseString("""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp.hostname = "127.0.0.1"
            akka.remote.dot-netty.tcp.port = 0
            akka.remote.dot-netty.tcp.public-hostname = ""
            akka.remote.dot-netty.tcp.public-port = 0
            akka.remote.retry-gate-closed-for = 500 ms
            akka.extensions = []
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            """).WithFallback(file).WithFallback(RaftTransport.Config).WithFallback(RaftSettings.Serializers());

        // Nodes tell peers apart by the address that they announce, and tools on different hosts may get the same port.
        return Task.Run(() => ActorSystem.Create($"raftactors-tool-{Guid.NewGuid():N}", own), cancellationToken);
    }
}
