using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Network;

[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class ClusterHeartbeatSpec
{
    [Fact]
    public async Task Saturated_streams_must_not_make_Akka_Cluster_suspect_a_node()
    {
        await using Site site = new(3);
        ClusterOptions options = new() { SeedNodes = [$"akka.tcp://{Site.SystemName}@{site.AddressOf(1)}"] };
        IServiceProvider[] hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(id => site.StartAsync(
            akka => site.WithRaft(akka, id).WithRaftStream<Sink>(Site.Stream).WithClustering(options))));
        ActorSystem[] nodes = [.. hosts.Select(host => host.GetRequiredService<ActorSystem>())];
        await Poll.UntilAsync(() => nodes.All(n => Cluster.Get(n).State.Members.Count(m => m.Status == MemberStatus.Up) == 3));
        RaftStream<byte[], int> stream = nodes[await Site.LeaderAsync(nodes)].GetRaftStream<byte[], int>(Site.Stream);
        RaftSession<byte[], int> session = await stream.OpenSessionAsync();

        // Akka.Cluster's failure detector needs less than 5 s without a heartbeat.
        Stopwatch load = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => Task.Run(WriteAsync)));

        Assert.All(nodes, n => Assert.Empty(Cluster.Get(n).State.Unreachable));
        Assert.False(site.HasLogged("UNREACHABLE"));

        async Task WriteAsync()
        {
            byte[] command = new byte[16 << 10];
            do
            {
                Assert.Equal(command.Length, await session.ProposeAsync(command, Site.Long));
            }
            while (load.Elapsed < TimeSpan.FromSeconds(7));
        }
    }

    public sealed class Sink : IStateMachine<byte[], int>, ISnapshotOf<int>
    {
        private int _last;

        public int Apply(byte[] command) => _last = command.Length;

        public object? Query(object query) => _last;

        public int Save() => _last;

        public void Load(int state) => _last = state;
    }
}
