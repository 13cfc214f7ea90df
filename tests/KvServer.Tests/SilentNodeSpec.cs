using System.Net;
using System.Net.Sockets;
using System.Text;
using KvServer.Client;

namespace KvServer.Tests;

/// <summary>A session's client does not stay with a node that cannot help it.</summary>
// The session gives each node 5 s of real time.
public sealed class SilentNodeSpec
{
    /// <summary>A node that has lost its power says nothing, not even that the connection is over; one that is cut off refuses.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData("-NOLEADER not executed: no leader is known\r\n")]
    public async Task Session_must_ask_another_node_when_one_does_not_help(string? reply)
    {
        using TcpListener useless = new(IPAddress.Loopback, 0);
        using TcpListener answering = new(IPAddress.Loopback, 0);
        useless.Start();
        answering.Start();
        Task refuses = reply is null ? Task.CompletedTask : AnswerAsync(useless, reply);
        Task answers = AnswerAsync(answering, ":7\r\n");

        await using (RespSession session = await RespSession.OpenAsync([(IPEndPoint)useless.LocalEndpoint, (IPEndPoint)answering.LocalEndpoint]))
        {
            Outcome outcome = await session.ExecuteAsync(CancellationToken.None, "INCR", "counter");

            Assert.Equal(7, outcome.Reply!.Integer);
            Assert.True(session.Repeated >= 1);
        }

        await refuses;
        await answers;
    }

    private static async Task AnswerAsync(TcpListener listener, string reply)
    {
        using Socket client = await listener.AcceptSocketAsync();
        byte[] command = new byte[1024];
        try
        {
            while (await client.ReceiveAsync(command) > 0)
            {
                await client.SendAsync(Encoding.ASCII.GetBytes(reply));
            }
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
        {
            // A client that closes with a read under way, or with a reply unread, resets the connection.
        }
    }
}
