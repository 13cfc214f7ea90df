using System.Net;
using System.Net.Sockets;
using System.Text;
using KvServer.Resp;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace ShardedKv.Clients;

/// <summary>Takes Redis clients. Bytes of keys and values are kept as letters of Latin-1, one each.</summary>
internal sealed class RedisServer(RedisCommands commands, IConfiguration configuration) : BackgroundService
{
    private readonly (string Host, int Port) _address = ParseAddress(configuration["Clients"]);
    private long _connections;

    public static (string Host, int Port) ParseAddress(string? address) =>
        Uri.TryCreate($"redis://{address}", UriKind.Absolute, out Uri? uri) && uri.Port > 0
            ? (uri.IdnHost, uri.Port)
            : throw new RaftConfigurationException("Clients", address, "must be host:port for Redis clients, such as localhost:6379");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // IPv4 first: localhost often has an IPv6 address too, even where IPv6 is switched off.
        IPAddress address = IPAddress.TryParse(_address.Host, out IPAddress? literal)
            ? literal
            : (await Dns.GetHostAddressesAsync(_address.Host, stoppingToken)).MinBy(a => a.AddressFamily)!;
        using Socket listener = new(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(address, _address.Port));
        listener.Listen();
        while (!stoppingToken.IsCancellationRequested)
        {
            Socket client = await listener.AcceptAsync(stoppingToken);
            client.NoDelay = true;
            _ = ServeAsync(client, stoppingToken);
        }
    }

    private async Task ServeAsync(Socket client, CancellationToken stop)
    {
        using Socket connection = client;
        RespRequestParser parser = new(new RespLimits());
        RespOutput output = new();
        ConnectionCommands session = new(++_connections, $"{client.RemoteEndPoint}", "cluster");
        byte[] buffer = new byte[16 * 1024];
        try
        {
            while (!session.Quitting && await client.ReceiveAsync(buffer, stop) is var received and > 0)
            {
                for (int at = 0; at < received && !session.Quitting;)
                {
                    RespParse parsed = parser.Parse(buffer.AsSpan(at, received - at), out int consumed);
                    at += consumed;
                    if (parsed == RespParse.Error)
                    {
                        output.Error("ERR " + parser.ErrorText);
                        await client.SendAsync(output.Written, stop);
                        return;
                    }

                    if (parsed == RespParse.Request && parser.Oversize > 0)
                    {
                        output.Raw(Replies.TooLarge(parser));
                    }
                    else if (parsed == RespParse.Request && parser.Count > 0 && !session.TryExecute(parser, output))
                    {
                        string[] words = [.. Enumerable.Range(0, parser.Count).Select(i => Encoding.Latin1.GetString(parser[i]))];
                        await commands.RunAsync(words, output, stop);
                    }
                }

                await client.SendAsync(output.Written, stop);
                output.Clear();
            }
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The client has gone, or this server does.
        }
    }
}
