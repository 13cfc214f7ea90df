using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftActors.FaultInjection.Tests.Chaos;

/// <summary>
/// Stands before the peer ports of a cluster's nodes and carries what they say. What one says to another can be held back while the
/// answers pass, as when a firewall or a cable fails in one direction; it arrives late, in order, when the link is healed.
/// </summary>
internal sealed partial class PeerLinks : IAsyncDisposable
{
    private const int BufferSize = 16 << 10;

    // The port in the address with which Akka.Remote introduces itself: field 3 of a protocol buffer, a number.
    private const byte PortField = 0x18;

    private readonly Dictionary<int, (int Public, int Own)> _ports;
    private readonly ConcurrentDictionary<(int From, int To), TaskCompletionSource> _cuts = new();
    private readonly ConcurrentDictionary<Task, bool> _connections = new();
    private readonly CancellationTokenSource _end = new();
    private readonly List<TcpListener> _listeners = [];

    public PeerLinks(Dictionary<int, (int Public, int Own)> ports) => _ports = ports;

    /// <summary>Connects the nodes. After their first start, at which each looks whether its port of the cluster file is free.</summary>
    public void Open()
    {
        foreach (int node in _ports.Keys)
        {
            TcpListener listener = new(IPAddress.Loopback, _ports[node].Public);
            listener.Start();
            _listeners.Add(listener);
            Keep(AcceptAsync(listener, node));
        }
    }

    /// <summary>From now on nothing that one node says gets to the other.</summary>
    public void Cut(int from, int to) =>
        _cuts.TryAdd((from, to), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));

    public void HealAll()
    {
        foreach ((int, int) link in _cuts.Keys)
        {
            if (_cuts.TryRemove(link, out TaskCompletionSource? cut))
            {
                cut.SetResult();
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _listeners.ForEach(l => l.Dispose());
        await Task.WhenAll(_connections.Keys);
        _end.Dispose();
    }

    private void Keep(Task task)
    {
        _connections.TryAdd(task, true);

        // One that failed stays, and fails the test in the end.
        _ = task.ContinueWith(
            t => _connections.TryRemove(t, out _),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion,
            TaskScheduler.Default);
    }

    private async Task AcceptAsync(TcpListener listener, int node)
    {
        try
        {
            while (true)
            {
                Keep(ConnectAsync(await listener.AcceptSocketAsync(_end.Token), node));
            }
        }
        catch (OperationCanceledException)
        {
            // The test ends.
        }
    }

    private async Task ConnectAsync(Socket caller, int node)
    {
        using Socket called = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using (caller)
        {
            caller.NoDelay = true;
            try
            {
                byte[] greeting = new byte[BufferSize];
                int read = 0;
                int? from = null;
                while (from is null)
                {
                    int more = await caller.ReceiveAsync(greeting.AsMemory(read), _end.Token);
                    if (more == 0)
                    {
                        return;
                    }

                    read += more;
                    from = CallerOf(greeting.AsSpan(0, read));
                }

                await called.ConnectAsync(IPAddress.Loopback, _ports[node].Own, _end.Token);
                await Task.WhenAll(
                    CarryAsync(caller, called, (from.Value, node), greeting, read),
                    CarryAsync(called, caller, (node, from.Value), new byte[BufferSize], 0));
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException or ObjectDisposedException)
            {
                // One of them is gone, and so is the connection.
            }
        }
    }

    private int? CallerOf(ReadOnlySpan<byte> greeting)
    {
        foreach ((int node, (int port, _)) in _ports)
        {
            // Seven bits a byte, the low ones first.
            ReadOnlySpan<byte> number = port < 1 << 14
                ? [PortField, (byte)(port | 0x80), (byte)(port >> 7)]
                : [PortField, (byte)(port | 0x80), (byte)((port >> 7) | 0x80), (byte)(port >> 14)];
            if (greeting.IndexOf(number) >= 0)
            {
                return node;
            }
        }

        return null;
    }

    private async Task CarryAsync(Socket from, Socket to, (int From, int To) link, byte[] buffer, int read)
    {
        try
        {
            do
            {
                while (_cuts.TryGetValue(link, out TaskCompletionSource? cut))
                {
                    await cut.Task.WaitAsync(_end.Token);
                }

                for (int sent = 0; sent < read;)
                {
                    sent += await to.SendAsync(buffer.AsMemory(sent, read - sent), _end.Token);
                }

                read = await from.ReceiveAsync(buffer, _end.Token);
            }
            while (read > 0);
        }
        finally
        {
            // The other direction ends too.
            from.Dispose();
            to.Dispose();
        }
    }
}
