using System.Collections.Concurrent;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>Who listens where, and who has been dialled. Thread-safe.</summary>
internal sealed class MemoryNetwork
{
    private int _lastPort = 50_000;

    public ConcurrentDictionary<string, MemoryTransport> Listeners { get; } = new();

    /// <summary>The <c>host:port</c> of every attempt to connect.</summary>
    public ConcurrentDictionary<string, bool> Dialled { get; } = new();

    /// <summary>No text can be found in its packets, so the hash of a run cannot tell which of them to leave out.</summary>
    public bool IsCompressed { get; init; }

    /// <summary>How many were written to its connections. Exact only in virtual time.</summary>
    public long Packets { get; set; }

    public int NextPort() => Interlocked.Increment(ref _lastPort);

    /// <summary>Closes a machine's connections. What is on its way to it is lost.</summary>
    public void Reset(Machine machine) =>
        Listeners.Values.Where(t => t.Machine == machine).SelectMany(t => t.Connections.Keys).ToList().ForEach(c => c.Close());

    public void Unplug(Machine machine)
    {
        foreach (MemoryTransport transport in Listeners.Values.Where(t => t.Machine == machine))
        {
            transport.Close();
        }
    }
}
