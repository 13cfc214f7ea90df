using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Configuration.Hocon;
using RaftActors.Internal.Network.Remoting;

namespace RaftActors.Configuration;

/// <summary>
/// Validates the settings of Akka.Remote before an actor system is created with them. A mistake there would otherwise cause an obscure
/// exception, or a node that waits for its peers forever.
/// </summary>
public static class RemotingCheck
{
    private const string Section = "akka.remote.dot-netty.tcp";
    private const int MinFrame = 32_000;

    /// <summary>Checks ports, the host's name, the frame size and the spelling of TLS keys.</summary>
    /// <param name="config">The configuration of an actor system.</param>
    /// <exception cref="RaftConfigurationException">One of them is invalid.</exception>
    public static void Check(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        TlsCheck.CheckKeys(config);
        _ = Port(config, "port");
        _ = Port(config, "public-port");
        foreach (string key in (string[])["hostname", "public-hostname"])
        {
            string host = Text(config, key);
            if (Uri.CheckHostName(host.Trim('[', ']')) == UriHostNameType.Unknown && host.Length > 0)
            {
                throw new RaftConfigurationException($"{Section}.{key}", host, "must be a name or an address, without the port");
            }
        }

        string frame = Text(config, "maximum-frame-size");
        if (frame.Length > 0 && (!ScalarText.TryReadSize(frame, out long bytes) || bytes is < MinFrame or > int.MaxValue))
        {
            throw new RaftConfigurationException(
                $"{Section}.maximum-frame-size", frame, $"must be a size from {MinFrame} to {int.MaxValue} bytes, such as 1MiB; Akka.Remote refuses smaller frames");
        }
    }

    /// <summary>
    /// Checks that the others can reach this node under the address that <c>raft-actors.nodes</c> gives it. Akka.Remote drops what is
    /// sent to another spelling of its address, so no leader would ever be elected.
    /// </summary>
    /// <param name="config">The configuration of an actor system with remoting.</param>
    /// <param name="settings">Its section <c>raft-actors</c>.</param>
    /// <exception cref="RaftConfigurationException">This node listens under another address; the message has both.</exception>
    public static void CheckOwnAddress(Config config, RaftSettings settings)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(settings);
        if (settings.Nodes.Count < 2 || !settings.Nodes.TryGetValue(settings.NodeId, out string? listed))
        {
            return; // Nobody else has to find it.
        }

        string host = Text(config, "public-hostname") is { Length: > 0 } known ? known : Text(config, "hostname");
        int port = Port(config, "public-port") is > 0 and int open ? open : Port(config, "port");
        Address own = new("akka.tcp", "any", host.Length == 0 ? "0.0.0.0" : host, port);
        if (!OwnAddress.IsSame(listed, own))
        {
            throw new RaftConfigurationException($"raft-actors.nodes.{settings.NodeId}", listed, OwnAddress.Explain(own));
        }
    }

    private static string Text(Config config, string key) => config.GetString($"{Section}.{key}", "") ?? "";

    private static int Port(Config config, string key)
    {
        string text = Text(config, key);
        return text.Length == 0 ? (key == "port" ? 2552 : 0)
            : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int port) && port <= ushort.MaxValue ? port
            : throw new RaftConfigurationException($"{Section}.{key}", text, "must be a port, 0 to 65535");
    }
}
