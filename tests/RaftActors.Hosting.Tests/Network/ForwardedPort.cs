using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Forwards a loopback port to another, as <c>kubectl port-forward</c> or a NAT gateway does.</summary>
internal sealed class ForwardedPort : IDisposable
{
    private readonly TcpListener _listener;
    private readonly ConcurrentQueue<(TcpClient Outer, TcpClient Inner)> _connections = new();

    public ForwardedPort(int target, int port = 0)
    {
        _listener = new TcpListener(IPAddress.Loopback, port);
        _listener.Start();
        _ = AcceptAsync(target);
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>While it returns true for a chunk of bytes, they vanish.</summary>
    public Func<string, bool> Drops { get; set; } = _ => false;

    /// <param name="tellTarget">False to leave the target with half-open connections.</param>
    public void Cut(bool tellTarget)
    {
        foreach ((TcpClient outer, TcpClient inner) in _connections)
        {
            outer.Dispose();
            if (tellTarget)
            {
                inner.Dispose();
            }
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        Cut(tellTarget: true);
    }

    private async Task AcceptAsync(int target)
    {
        while (true)
        {
            _ = ForwardAsync(await _listener.AcceptTcpClientAsync(), new TcpClient { NoDelay = true }, target);
        }
    }

    private async Task ForwardAsync(TcpClient outer, TcpClient inner, int target)
    {
        _connections.Enqueue((outer, inner));
        using (outer)
        {
            outer.NoDelay = true;
            await inner.ConnectAsync(IPAddress.Loopback, target);
            await Task.WhenAny(CopyAsync(outer.GetStream(), inner.GetStream()), CopyAsync(inner.GetStream(), outer.GetStream()));
        }
    }

    private async Task CopyAsync(NetworkStream from, NetworkStream to)
    {
        byte[] buffer = new byte[64 * 1024];
        while (await from.ReadAsync(buffer) is > 0 and int read)
        {
            if (!Drops(System.Text.Encoding.Latin1.GetString(buffer, 0, read)))
            {
                await to.WriteAsync(buffer.AsMemory(0, read));
            }
        }
    }
}
