using System.Text;
using Akka.Actor;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Batches of a client behind NAT, and of one that lacks the right, against a real node.</summary>
public sealed class ClientBatchesSpec
{
    // The manifest of an answer batch, as Akka.Remote's envelope has it.
    private const string AnswerManifest = "\u001a\u0002B2";

    [Fact]
    public async Task Commands_must_be_applied_once_when_the_connection_is_cut_with_their_answers_in_flight()
    {
        await using Site site = new();
        await site.NodeAsync(1);
        using ForwardedPort port = new(site.Ports[0]);
        ActorSystem client = await site.ClientAsync(port.Address, hocon: site.BehindNat());
        bool hasBatches = false;
        port.Drops = bytes =>
        {
            hasBatches |= bytes.Contains(AnswerManifest, StringComparison.Ordinal);
            return false;
        };
        await Poll.UntilAsync(async () => await Site.AddAsync(client, 0) == 0 && Volatile.Read(ref hasBatches));
        TaskCompletionSource answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        port.Drops = bytes =>
            answered.Task.IsCompleted || (bytes.Contains(AnswerManifest, StringComparison.Ordinal) && answered.TrySetResult());

        Task<long>[] calls = [.. Enumerable.Range(0, 600).Select(_ => Site.AddAsync(client, 1))];
        await answered.Task.WaitAsync(Site.Long);
        port.Cut(tellTarget: true);
        port.Drops = _ => false;

        Assert.Equal(Enumerable.Range(1, 600).Select(i => (long)i), (await Task.WhenAll(calls)).Order());
        Assert.Equal(600, await Site.AddAsync(client, 0));
    }

    [Fact]
    public async Task Batch_must_be_refused_as_a_whole_if_it_is_malformed_or_its_sender_lacks_the_role()
    {
        await using Site site = new();
        RaftTlsOptions tls = site.Tls("node1");
        (tls.Members, tls.Clients, tls.Operators) = (new Dictionary<string, string> { ["1"] = "node1" }, ["web"], ["ops"]);
        await Site.LeaderAsync(await site.NodeAsync(1, node => node.Tls = tls));
        ActorSystem web = await site.ClientAsync(site.AddressOf(1), site.Tls("web"));
        ActorSystem ops = await site.ClientAsync(site.AddressOf(1), site.Tls("ops"));
        uint stock = RaftStreamOptions.IdOf(Site.Stream).Value;

        Assert.Contains("lacks the role client", await AskAsync(ops, 2, [.. OpenSession(stock), .. OpenSession(stock)]));
        Assert.Contains("is malformed", await AskAsync(web, 2, [.. OpenSession(stock), .. OpenSession(stock)[..^1]]));
        Assert.Contains("does not run on the node", await AskAsync(web, 1, OpenSession(stock + 1)));
        await AskAsync(web, 1, OpenSession(stock));

        // Each has more fragments than may be in flight, and none of them is acknowledged.
        IActorRef denied = ops.ActorOf(StreamClient.Props<int>(ops, new() { Stream = new(stock), Members = [site.AddressOf(1)] }));
        for (int i = 0; i < 2; i++)
        {
            Task large = denied.Ask<object>(new StreamQuery(new string('x', 1_000_000)), Site.Long);
            Assert.Contains("lacks the role client", (await Assert.ThrowsAsync<QueryFailedException>(() => large)).Message);
        }

        Assert.Equal(1, (await site.System(1).GetRaftStream(Site.Stream).GetStatusAsync()).Sessions);

        static byte[] OpenSession(uint stream) => [3, 0, 0, .. BitConverter.GetBytes(stream), .. BitConverter.GetBytes(60_000), 0, 0, 0, 0];

        async Task<string> AskAsync(ActorSystem from, int count, byte[] requests)
        {
            ClientMessageSerializer serializer = new((ExtendedActorSystem)from);
            object batch = serializer.FromBinary([.. BitConverter.GetBytes(7L), .. BitConverter.GetBytes(count), .. requests], "B1");
            ActorSelection node = from.ActorSelection($"akka.ssl.tcp://{Site.SystemName}@{site.AddressOf(1)}/user/raft/clients");
            byte[] answers = serializer.ToBinary(await node.Ask<object>(batch, Site.Long));
            Assert.Equal(7, BitConverter.ToInt64(answers));
            return Encoding.Latin1.GetString(answers);
        }
    }
}
