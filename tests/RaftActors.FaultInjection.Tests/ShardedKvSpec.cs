using System.Globalization;
using System.Net;
using KvServer.Client;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests;

/// <summary>The example with many streams: a shard is split, a server joins, one is killed, while an outside client counts.</summary>
public sealed class ShardedKvSpec
{
    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    internal static string Program { get; } = Path.Combine(Repository.Root, "examples", "ShardedKv", BuildOutput, "ShardedKv.dll");

    [Fact]
    public async Task Counters_must_have_what_the_clients_know_whatever_moves_meanwhile()
    {
        string output = await ExampleProgram.RunAsync(
            Program,
            first => AskAsync(int.Parse(first.Split(' ')[^1], CultureInfo.InvariantCulture)));

        Assert.Contains("0 of 200 counters are wrong", output, StringComparison.Ordinal);
    }

    /// <summary>Clients may say ASKING before a command, as they do where a server has sent them with ASK; it is done all the same.</summary>
    internal static async Task AskAsync(int port)
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(60));
        while (true)
        {
            try
            {
                await using RespClient client = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), late.Token);
                RespReply asking = await client.SendAsync("ASKING");
                RespReply set = await client.SendAsync("SET", "asked", "1");
                if (set.Text == "OK")
                {
                    Assert.Equal("OK", asking.Text);
                    return;
                }
            }
            catch (Exception e) when (e is IOException or ConnectionLostException or System.Net.Sockets.SocketException)
            {
                // It starts.
            }

            await Task.Delay(50, late.Token);
        }
    }
}
