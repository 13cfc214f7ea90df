using System.Net;
using System.Net.Sockets;

namespace RaftActors.Tests.Shared;

/// <summary>Ports that nobody listened at a moment ago, each given out once, also between processes that run side by side.</summary>
/// <remarks>
/// They lie below the ports that systems hand out to clients by default (Linux from 32768, others from 49152). Otherwise a node that a
/// test has stopped could find its port taken by an outgoing connection.
/// </remarks>
internal static class FreePort
{
    // From 20,000 on, the demo and the load generator pick their own, while other tests run.
    private const int First = 10_000;
    private const int BlockSize = 50;
    private const int Blocks = 200;

    // A process owns a block of TCP ports for as long as it holds the UDP port with the block's first number.
    private static readonly List<Socket> Claims = [];
    private static readonly IEnumerator<int> Ports = Candidates().GetEnumerator();

    public static int Next()
    {
        lock (Claims)
        {
            while (Ports.MoveNext())
            {
                using Socket? probe = TryBind(SocketType.Stream, Ports.Current);
                if (probe is not null)
                {
                    return Ports.Current;
                }
            }
        }

        throw new InvalidOperationException($"None of the ports {First} to {First + (Blocks * BlockSize) - 1} is free.");
    }

    private static IEnumerable<int> Candidates()
    {
        for (int block = 0; block < Blocks; block++)
        {
            int first = First + ((Environment.ProcessId + block) % Blocks * BlockSize);
            if (TryBind(SocketType.Dgram, first) is { } claim)
            {
                Claims.Add(claim);
                for (int port = first; port < first + BlockSize; port++)
                {
                    yield return port;
                }
            }
        }
    }

    private static Socket? TryBind(SocketType type, int port)
    {
        Socket socket = new(AddressFamily.InterNetwork, type, type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
