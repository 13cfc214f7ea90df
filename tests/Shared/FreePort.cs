using System.Net;
using System.Net.Sockets;

namespace RaftActors.Tests.Shared;

/// <summary>Ports that nobody listened at a moment ago, each given out once.</summary>
/// <remarks>They lie below the ports that systems hand out to clients by default (Linux from 32768, others from 49152): otherwise an outgoing connection takes one between this look and
/// the use, and a node that a test has stopped finds its port taken by a connection of another test.</remarks>
internal static class FreePort
{
    // Below 22,000, distances included: from there on the load generator picks its own, while other tests run.
    private const int First = 10_000;
    private const int Count = 10_000;

    private static readonly HashSet<int> Given = [];

    // Processes that run side by side begin at different places.
    private static int _next = Random.Shared.Next(Count);

    /// <param name="distances">The ports so far above it are free too, and are not given to another test.</param>
    public static int Next(params int[] distances)
    {
        lock (Given)
        {
            for (int attempt = 0; attempt < Count; attempt++)
            {
                _next = (_next + 1) % Count;
                int[] ports = [First + _next, .. distances.Select(distance => First + _next + distance)];
                if (!Given.Overlaps(ports) && Array.TrueForAll(ports, IsFree))
                {
                    Given.UnionWith(ports);
                    return ports[0];
                }
            }
        }

        throw new InvalidOperationException($"None of the ports {First} to {First + Count - 1} is free.");
    }

    private static bool IsFree(int port)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
