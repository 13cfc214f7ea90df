using System.Globalization;
using System.Net.NetworkInformation;
using Akka.Configuration;
using RaftActors.Remoting;

namespace RaftActors.Internal.Network.Remoting;

/// <summary>
/// Akka.Remote opens its port with address reuse, and on Linux two processes can then listen at the same one: a node that is started twice would share its peers' messages between two processes
/// with one identity. <see cref="MemberSystem.Setup"/> switches that off; for systems that were created otherwise this finds out.
/// </summary>
internal static class SharedPort
{
    private const string Key = "akka.remote.dot-netty.tcp.port";
    private static readonly string[] LinuxTables = ["/proc/net/tcp", "/proc/net/tcp6"];

    /// <exception cref="RaftConfigurationException">Another socket listens at the same address.</exception>
    public static void Refuse(Config config)
    {
        int port = config.GetInt(Key);
        if (port > 0 && IsShared(port))
        {
            throw new RaftConfigurationException(
                Key,
                port.ToString(CultureInfo.InvariantCulture),
                "is in use by another process too: this node is already running, or another program has its port. Stop one of them, or choose another port");
        }
    }

    private static bool IsShared(int port)
    {
        try
        {
            IEnumerable<string> addresses = OperatingSystem.IsLinux()
                ? LinuxTables.Where(File.Exists).SelectMany(table => LinuxListeners(table, port))
                : IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Where(l => l.Port == port).Select(l => l.ToString());
            return addresses.CountBy(address => address, StringComparer.Ordinal).Any(count => count.Value > 1);
        }
        catch (Exception e) when (e is NetworkInformationException or PlatformNotSupportedException or IOException
            or UnauthorizedAccessException)
        {
            // A sandbox that does not show the sockets of the machine.
            return false;
        }
    }

    /// <summary>
    /// The local address of each socket that listens at the port. The table is no snapshot: it can list a socket twice while others open
    /// and close, so sockets are told apart by their inodes, which .NET does not expose.
    /// </summary>
    private static IEnumerable<string> LinuxListeners(string table, int port)
    {
        const int Address = 1;
        const int State = 3;
        const int Inode = 9;
        const string Listening = "0A";
        string suffix = string.Create(CultureInfo.InvariantCulture, $":{port:X4}");
        return File.ReadLines(table)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(row => row.Length > Inode && row[State] is Listening && row[Address].EndsWith(suffix, StringComparison.Ordinal))
            .DistinctBy(row => row[Inode], StringComparer.Ordinal)
            .Select(row => row[Address]);
    }
}
