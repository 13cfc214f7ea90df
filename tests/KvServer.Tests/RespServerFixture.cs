using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using KvServer.Client;
using KvServer.Resp;
using KvServer.Server;
using KvServer.State;
using RaftActors.Tests.Shared;

namespace KvServer.Tests;

/// <summary>A server on a free port with a log in memory.</summary>
public abstract class RespServerFixture : IAsyncLifetime
{
    // A test may connect many clients at once.
    private readonly ConcurrentQueue<IAsyncDisposable> _owned = [];

    internal RespServer Server { get; private set; } = null!;

    internal InMemoryLog Log { get; private set; } = null!;

    internal List<string> Warnings { get; } = [];

    internal ManualTime Time { get; } = new();

    public virtual Task InitializeAsync()
    {
        KvDatabase database = new();
        Log = new InMemoryLog(database);
        Server = new RespServer(Configure(new ServerOptions()), Log, database);
        Server.Start();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (IAsyncDisposable owned in _owned)
        {
            await owned.DisposeAsync();
        }

        await Server.DisposeAsync();
    }

    internal virtual ServerOptions Configure(ServerOptions options) => options with
    {
        Limits = new RespLimits { MaxArgument = 1000, MaxRequest = 3000, MaxKey = 100 },
        // Real time: no pause of a busy machine may end the wait of a refused proposal.
        LeaderWait = TimeSpan.FromMinutes(1),
        RetryDelay = TimeSpan.FromMilliseconds(5),
        Time = Time,
        Warn = text =>
        {
            lock (Warnings)
            {
                Warnings.Add(text);
            }
        },
    };

    internal async Task<RespClient> ConnectAsync()
    {
        RespClient client = await RespClient.ConnectAsync(Server.Endpoint);
        _owned.Enqueue(client);
        return client;
    }

    /// <summary>Sends bytes as they are and returns all that comes back until the server closes.</summary>
    internal async Task<string> TalkAsync(byte[] bytes, bool closeAfter = true)
    {
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, Server.Endpoint.Port));
        await socket.SendAsync(bytes, SocketFlags.None);
        if (closeAfter)
        {
            socket.Shutdown(SocketShutdown.Send);
        }

        StringBuilder answer = new();
        byte[] buffer = new byte[4096];
        using CancellationTokenSource limit = new(Poll.Limit);
        int received;
        while ((received = await socket.ReceiveAsync(buffer, SocketFlags.None, limit.Token)) > 0)
        {
            answer.Append(Encoding.Latin1.GetString(buffer, 0, received));
        }

        return answer.ToString();
    }
}
