using System.Net;
using KvServer.Client;

namespace KvServer.Tests;

/// <summary>The program of examples/Runtime/KvServer.Client/README.md, as it is printed there.</summary>
[Trait("Tier", "Quick")]
public sealed class ClientReadmeSpec : RespServerFixture
{
    [Fact]
    public async Task Program_must_write_and_count()
    {
        IPEndPoint node = Server.Endpoint;

        await using RespClient client = await RespClient.ConnectAsync(node);
        Outcome outcome = await client.TryAsync("SET", "greeting", "hello"); // when it is unknown, read before you repeat

        await using RespSession session = await RespSession.OpenAsync([node]);
        Outcome counted = await session.ExecuteAsync(default, "INCR", "visits"); // once, whatever dies meanwhile

        Assert.Equal((OutcomeKind.Acknowledged, 1), (outcome.Kind, counted.Reply!.Integer));
    }
}
