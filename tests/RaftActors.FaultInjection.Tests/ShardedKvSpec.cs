using System.Globalization;
using System.Net;
using KvServer.Client;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests;

/// <summary>The example with many streams: a shard is split, a server joins, one is killed, while an outside client counts.</summary>
[Trait("Tier", "Extended")]
public sealed class ShardedKvSpec
{
    private static readonly string BuildOutput =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests"), AppContext.BaseDirectory);

    internal static string Program { get; } =
        Path.Combine(Repository.Root, "examples", "Runtime", "ShardedKv", BuildOutput, "ShardedKv.dll");

    [Fact]
    public async Task Counters_must_have_what_the_clients_know_whatever_moves_meanwhile()
    {
        using TestProcess example = TestProgram.Dotnet(Program, "--seconds", "1").Start();
        Task asking = AskAsync(int.Parse((await example.ReadLineAsync()).Split(' ')[^1], CultureInfo.InvariantCulture));

        (await example.WaitAsync()).MustBe(0, "0 of 200 counters are wrong");
        await asking;
    }

    /// <summary>Clients may say ASKING before a command, as they do where a server has sent them with ASK; it is done all the same.</summary>
    internal static async Task AskAsync(int port)
    {
        IReadOnlyList<RespReply>? replies = await Poll.UntilAsync(
            () => TrySendAsync(port, ["ASKING"], ["SET", "asked", "1"]), replies => replies is [_, { Text: "OK" }]);
        Assert.Equal("OK", replies![0].Text);
    }

    /// <summary>Sends the commands on one connection. Null while the server is not running.</summary>
    internal static async Task<IReadOnlyList<RespReply>?> TrySendAsync(int port, params string[][] commands)
    {
        try
        {
            await using RespClient client = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), CancellationToken.None);
            List<RespReply> replies = [];
            foreach (string[] words in commands)
            {
                replies.Add(await client.SendAsync(words));
            }

            return replies;
        }
        catch (Exception e) when (e is IOException or ConnectionLostException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }
}
